using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Hosting;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>
/// The keys of data protection, in the database <see cref="OwnDatabases.Keys"/>. Its methods block, as that interface demands.
/// </summary>
internal sealed class ReplicatedKeyStore(IServiceProvider services) : IXmlRepository
{
    private const string Schema = """
        CREATE TABLE IF NOT EXISTS elements (id INTEGER PRIMARY KEY, xml TEXT NOT NULL);
        CREATE TABLE IF NOT EXISTS application (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
        """;

    // ASP.NET Core creates a key right after a read that has found none.
    private static readonly TimeSpan RecentRead = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private bool _isConnected;

    // Set instead if the database does not exist yet, because the deployment that adds it is under way.
    private IXmlRepository? _fallback;
    private volatile Reading? _lastRead;

    public IReadOnlyCollection<XElement> GetAllElements()
    {
        if (Fallback() is { } local)
        {
            return local.GetAllElements();
        }

        using DbConnection connection = Open();
        List<XElement> elements = ReadElements(connection);
        _lastRead = new Reading(elements.Count, Stopwatch.GetTimestamp());
        return elements;
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        if (Fallback() is { } local)
        {
            local.StoreElement(element, friendlyName);
            return;
        }

        using DbConnection connection = Open();
        using DbTransaction transaction = connection.BeginTransaction();
        Run(connection, Schema);
        List<XElement> stored = ReadElements(connection);
        if (HasLostRace(element, stored))
        {
            return;
        }

        foreach (XElement added in stored.Count == 0 ? KeysBeforeReplication().Append(element) : [element])
        {
            Run(connection, "INSERT INTO elements (xml) VALUES ($value)", added.ToString(SaveOptions.DisableFormatting));
        }

        transaction.Commit();
    }

    /// <summary>The name that the first node has stored, which is this one if there is none yet.</summary>
    public string AgreeOnApplicationName(string own)
    {
        if (Fallback() is not null)
        {
            return own;
        }

        const string Read = "SELECT name FROM application";
        using DbConnection connection = Open();
        return (HasSchema(connection) ? Run(connection, Read) : []) is [var stored]
            ? stored
            : Run(connection, $"{Schema} INSERT OR IGNORE INTO application VALUES (1, $value); {Read}", own)[0];
    }

    private static bool HasSchema(DbConnection connection) =>
        Run(connection, "SELECT name FROM sqlite_schema WHERE name = 'elements'").Count > 0;

    private static List<XElement> ReadElements(DbConnection connection) =>
        HasSchema(connection) ? Run(connection, "SELECT xml FROM elements ORDER BY id").ConvertAll(XElement.Parse) : [];

    private static bool IsActiveKey(XElement element) =>
        element.Name == "key" && (DateTimeOffset?)element.Element("activationDate") <= (DateTimeOffset?)element.Element("creationDate");

    /// <summary>Returns the first column of the result.</summary>
    [SuppressMessage("Security", "CA2100", Justification = "All texts are constants.")]
    private static List<string> Run(DbConnection connection, string sql, string? value = null)
    {
        using DbCommand command = connection.CreateCommand();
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

    /// <summary>
    /// Nodes that start together all find no key, and each creates one that it would use at once. The others would not know that key for up
    /// to a day. So only the first is stored: ASP.NET Core reads the keys again after it has created one, and then uses that.
    /// </summary>
    private bool HasLostRace(XElement element, List<XElement> stored) =>
        IsActiveKey(element) && _lastRead is { } read && Stopwatch.GetElapsedTime(read.At) < RecentRead
        && stored.Skip(read.Count).Any(IsActiveKey);

    /// <summary>
    /// With the keys that the application has used so far, its users stay signed in, and its protected data stays readable.
    /// </summary>
    private IEnumerable<XElement> KeysBeforeReplication() =>
        services.GetService<IHostEnvironment>()?.IsDevelopment() == true ? [] : LocalStore()?.GetAllElements() ?? [];

    private FileSystemXmlRepository? LocalStore() => FileSystemXmlRepository.DefaultKeyStorageDirectory is { } folder
        ? new FileSystemXmlRepository(folder, services.GetRequiredService<ILoggerFactory>())
        : null;

    private DbConnection Open() => new RaftDataSource(OwnDatabases.Keys, services).OpenConnection();

    /// <summary>The first call waits for a majority. Null if the database can be used.</summary>
    private IXmlRepository? Fallback()
    {
        lock (_gate)
        {
            if (!_isConnected)
            {
                DatabaseSource source = DatabaseSource.Find(services, OwnDatabases.Keys);
                if (CallContext.ResultOf(source.ConnectUnlessDeployingAsync(CallContext.Begin(isAsync: false, seconds: null))) is null)
                {
                    HostLogLines.KeysStayLocal(source.Log);
                    _fallback = LocalStore() ?? (IXmlRepository)new KeysInMemory();
                }

                _isConnected = true;
            }

            return _fallback;
        }
    }

    private sealed record Reading(int Count, long At);

    /// <summary>What ASP.NET Core does by itself for a process without a home folder.</summary>
    private sealed class KeysInMemory : IXmlRepository
    {
        private readonly ConcurrentQueue<XElement> _elements = new();

        public IReadOnlyCollection<XElement> GetAllElements() => [.. _elements];

        public void StoreElement(XElement element, string friendlyName) => _elements.Enqueue(element);
    }
}
