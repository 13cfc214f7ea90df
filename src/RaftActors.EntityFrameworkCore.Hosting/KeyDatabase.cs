using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Xml.Linq;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>A connection to the database <see cref="OwnDatabases.Keys"/>, with its SQL. Its methods block.</summary>
/// <remarks>
/// <c>elements</c> has the keys and revocations, and <c>application</c> the name under which new data is protected. <c>founders</c> lists
/// the founding nodes that have yet to add what they know of a moved application, and <c>former_names</c> has the names that they added.
/// </remarks>
internal sealed class KeyDatabase(IServiceProvider services) : IDisposable
{
    private const string Schema = """
        CREATE TABLE IF NOT EXISTS elements (id INTEGER PRIMARY KEY, xml TEXT NOT NULL);
        CREATE TABLE IF NOT EXISTS application (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
        CREATE TABLE IF NOT EXISTS founders (node INTEGER PRIMARY KEY);
        CREATE TABLE IF NOT EXISTS former_names (name TEXT PRIMARY KEY);
        """;

    private readonly DbConnection _connection = new RaftDataSource(OwnDatabases.Keys, services).OpenConnection();

    /// <summary>True if no node has used the database yet. Release 0.7.0 has stored keys without a list of founders.</summary>
    public bool IsNew() => !Has("founders") && Elements().Count == 0;

    /// <summary>Takes the write lock, and creates the tables that are missing.</summary>
    /// <param name="founders">The nodes to list if the database is new.</param>
    public DbTransaction BeginWrite(IEnumerable<NodeId> founders)
    {
        DbTransaction transaction = _connection.BeginTransaction();
        bool isNew = IsNew();
        Run(Schema);
        foreach (NodeId founder in isNew ? founders : [])
        {
            Run("INSERT INTO founders VALUES ($value)", founder.Value);
        }

        return transaction;
    }

    public bool Awaits(NodeId founder) => Read("founders", "SELECT 'yes' FROM founders WHERE node = $value", founder.Value).Count > 0;

    /// <summary>True if the application is being moved, and some founder has yet to add what it knows.</summary>
    public bool IsMoveIncomplete() => FormerNames().Count > 0 && Read("founders", "SELECT 'yes' FROM founders").Count > 0;

    public void RemoveFounder(NodeId founder) => Run("DELETE FROM founders WHERE node = $value", founder.Value);

    public List<XElement> Elements() => Read("elements", "SELECT xml FROM elements ORDER BY id").ConvertAll(XElement.Parse);

    public void Add(XElement element) => Run("INSERT INTO elements (xml) VALUES ($value)", TextOf(element));

    /// <summary>Replaces each element for which <paramref name="change"/> returns another object. It needs a transaction.</summary>
    public void ChangeElements(Func<XElement, XElement> change)
    {
        List<string> ids = Run("SELECT CAST(id AS TEXT) FROM elements ORDER BY elements.id");
        foreach ((string id, XElement element) in ids.Zip(Elements()))
        {
            XElement changed = change(element);
            if (changed != element)
            {
                Run($"UPDATE elements SET xml = $value WHERE id = {id}", TextOf(changed));
            }
        }
    }

    public string? ApplicationName() => Read("application", "SELECT name FROM application").FirstOrDefault();

    public void ProposeApplicationName(string name) => Run("INSERT OR IGNORE INTO application VALUES (1, $value)", name);

    public List<string> FormerNames() => Read("former_names", "SELECT name FROM former_names");

    public void AddFormerName(string name) => Run("INSERT OR IGNORE INTO former_names VALUES ($value)", name);

    public void Dispose() => _connection.Dispose();

    private static string TextOf(XElement element) => element.ToString(SaveOptions.DisableFormatting);

    private bool Has(string table) => Run("SELECT name FROM sqlite_schema WHERE name = $value", table).Count > 0;

    private List<string> Read(string table, string sql, object? value = null) => Has(table) ? Run(sql, value) : [];

    /// <summary>Returns the first column of the result.</summary>
    [SuppressMessage("Security", "CA2100", Justification = "All texts are constants, but for the number of a row.")]
    private List<string> Run(string sql, object? value = null)
    {
        using DbCommand command = _connection.CreateCommand();
        command.CommandText = sql;
        command.Parameters.Add(new SqliteParameter("$value", value ?? ""));
        using DbDataReader reader = command.ExecuteReader();
        List<string> column = [];
        while (reader.Read())
        {
            column.Add(reader.GetString(0));
        }

        return column;
    }
}
