using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace RaftActors.Persistence.Tests.Migration.SqlServer;

/// <summary>
/// One connection to a stand-in for SQL Server. Microsoft's parser checks each text against the grammar of SQL Server 2012, and SQLite runs
/// it. It keeps the documented rules for identity columns and for the rows of an insert, and compares text without regard to case.
/// </summary>
[SuppressMessage("Security", "CA2100", Justification = "It is a database.")]
internal sealed partial class TSqlSession : TSqlFragmentVisitor, IDisposable
{
    private readonly SqliteConnection _sqlite;
    private string? _identityInsert;

    public TSqlSession(string database)
    {
        _sqlite = new SqliteConnection(database);
        _sqlite.Open();
        _sqlite.CreateFunction("DataLength", (byte[]? value) => value?.Length);
        _sqlite.CreateFunction<byte[], int>("Length", _ => throw new NotSupportedException("'Length' is not a function of SQL Server."));
        Execute("PRAGMA synchronous = OFF");
    }

    [GeneratedRegex(@"\bN(?<text>'([^']|'')*')|\[(dbo|Shop)\]\.", RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex OnlyInTSql { get; }

    [GeneratedRegex(@"^\s*SELECT\s+TOP \((?<count>[^)]+)\)(?<rest>.*)", RegexOptions.Singleline, 5000)]
    private static partial Regex Top { get; }

    [GeneratedRegex(@"^\s*DELETE (?<alias>\[\w+\])\s+FROM\s+(?<table>\S+) \k<alias>", RegexOptions.None, 5000)]
    private static partial Regex Delete { get; }

    public object? Execute(string text)
    {
        using SqliteCommand command = new(text, _sqlite);
        return command.ExecuteScalar();
    }

    public T Run<T>(string text, SqliteParameter[] parameters, Func<SqliteDataReader, T> read)
    {
        TSqlScript script = (TSqlScript)new TSql110Parser(initialQuotedIdentifiers: true).Parse(new StringReader(text), out var errors);
        Require(errors.Count == 0, $"{errors.FirstOrDefault()?.Message} In: {text}");
        script.Accept(this);
        text = script.Batches[0].Statements[0] is not (SelectStatement or DataModificationStatement) ? "PRAGMA shrink_memory"
            : text.Contains("sys.identity_columns", StringComparison.Ordinal) ? $"SELECT max(ordering) FROM {parameters[0].Value}"
            : text;
        text = Top.Replace(OnlyInTSql.Replace(text, "${text}"), "SELECT ${rest} LIMIT ${count}");
        using SqliteCommand command = new(Delete.Replace(text, "DELETE FROM ${table} AS ${alias}"), _sqlite);
        command.Parameters.AddRange(parameters);
        using SqliteDataReader rows = command.ExecuteReader();
        return read(rows);
    }

    public override void Visit(CreateTableStatement node)
    {
        // The type of an identity column marks it. That of a date keeps its ticks as they are.
        IEnumerable<string> columns =
            from column in node.Definition.ColumnDefinitions
            let type = column.IdentityOptions is null ? column.DataType.Name.BaseIdentifier.Value : "identity_int"
            let mayBeNull = column.Constraints.OfType<NullableConstraintDefinition>().All(constraint => constraint.Nullable)
            select $"[{column.ColumnIdentifier.Value}] {type} {(mayBeNull ? "" : "NOT NULL")} COLLATE NOCASE";
        Execute($"CREATE TABLE IF NOT EXISTS [{node.SchemaObjectName.BaseIdentifier.Value}] ({string.Join(',', columns)})");
        AddKeys(node.SchemaObjectName, node.Definition);
    }

    public override void Visit(AlterTableAddTableElementStatement node) => AddKeys(node.SchemaObjectName, node.Definition);

    public override void Visit(SetIdentityInsertStatement node)
    {
        Require(HasIdentity(node.Table), $"Table '{node.Table.BaseIdentifier.Value}' does not have the identity property.");
        _identityInsert = node.IsOn ? node.Table.BaseIdentifier.Value : null;
    }

    public override void Visit(InsertSpecification node)
    {
        SchemaObjectName table = ((NamedTableReference)node.Target).SchemaObject;
        Require(!HasIdentity(table) || _identityInsert == table.BaseIdentifier.Value, "IDENTITY_INSERT is set to OFF.");
        Require(node.InsertSource is ValuesInsertSource { RowValues.Count: <= 1000 }, "An insert has at most 1000 rows.");
    }

    public void Dispose() => _sqlite.Dispose();

    private static void Require(bool holds, string error)
    {
        if (!holds)
        {
            throw new NotSupportedException(error);
        }
    }

    private bool HasIdentity(SchemaObjectName table) =>
        Execute($"SELECT 1 FROM pragma_table_info('{table.BaseIdentifier.Value}') WHERE type = 'identity_int'") is not null;

    private void AddKeys(SchemaObjectName table, TableDefinition definition)
    {
        foreach (UniqueConstraintDefinition key in definition.TableConstraints.OfType<UniqueConstraintDefinition>())
        {
            string columns = string.Join(',', key.Columns.Select(column => $"[{column.Column.MultiPartIdentifier[0].Value}]"));
            Execute($"CREATE UNIQUE INDEX IF NOT EXISTS [{key.ConstraintIdentifier.Value}] ON [{table.BaseIdentifier.Value}] ({columns})");
        }
    }
}
