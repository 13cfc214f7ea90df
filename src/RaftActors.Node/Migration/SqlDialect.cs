using System.Data.Common;
using Akka.Persistence.Sql.Config;
using LinqToDB;
using LinqToDB.Data;
using LinqToDB.Data.RetryPolicy;
using Microsoft.Data.Sqlite;

namespace RaftActors.Node.Migration;

/// <summary>What linq2db does not hide about the databases whose drivers the tool has: mainly the counter behind <c>ordering</c>.</summary>
internal abstract class SqlDialect
{
    /// <summary>The provider of the tool's own connections, whichever version or driver the application has chosen.</summary>
    public abstract string Provider { get; }

    public virtual bool CommitsOutOfOrder => true;

    /// <summary>With its default collation.</summary>
    public virtual bool IgnoresCase => false;

    /// <summary>Its driver cannot connect from a process with invariant globalization.</summary>
    public virtual bool NeedsCultures => false;

    /// <summary>The plugin keeps the time of a snapshot as a date there, and elsewhere in ticks.</summary>
    public virtual bool HasSnapshotDates => false;

    /// <summary>How rows are inserted with their own offsets.</summary>
    public virtual BulkCopyOptions Insertion =>
        new() { KeepIdentity = true, BulkCopyType = BulkCopyType.MultipleRows, UseParameters = true };

    /// <exception cref="MigrationException">The tool has no driver for it.</exception>
    public static SqlDialect Of(string provider) =>
        provider.StartsWith(ProviderName.PostgreSQL, StringComparison.Ordinal) ? new PostgreSql()
        : provider.StartsWith(ProviderName.MySql, StringComparison.Ordinal) ? new MySql()
        : provider.StartsWith(ProviderName.SqlServer, StringComparison.OrdinalIgnoreCase) ? new SqlServer()
        : provider is ProviderName.SQLiteMS or ProviderName.SQLite ? new Sqlite()
        : throw new MigrationException(
            "The tool has no driver for this provider. It knows SqlServer, PostgreSQL, MySql and SQLite.MS, also with versions such as "
            + "SqlServer.2022 or PostgreSQL.15.",
            ExitCode.Configuration);

    /// <summary>The provider with which the plugin creates its tables.</summary>
    public virtual string CreatorFor(string provider) => Provider;

    public virtual DataOptions Adjust(DataOptions options) => options;

    /// <summary>Throws if opening the database would create it.</summary>
    public virtual void RequireExisting(string connectionString)
    {
    }

    public virtual string NameOf(DbConnection connection) => connection.Database;

    /// <summary>The last offset that was given out. The older plugins delete the rows that would show it.</summary>
    public abstract Task<long?> ReadCounterAsync(DataConnection database, JournalTableConfig tables);

    /// <summary>For databases whose counter does not follow inserted values.</summary>
    public virtual Task SetCounterAsync(DataConnection database, JournalTableConfig tables, long last) => Task.CompletedTask;

    private sealed class PostgreSql : SqlDialect
    {
        private const string Sequence = "pg_get_serial_sequence(concat_ws('.', quote_ident(@schema), quote_ident(@table)), @column)";

        public override string Provider => ProviderName.PostgreSQL;

        // COPY, unlike INSERT, also writes to a column that is GENERATED ALWAYS.
        public override BulkCopyOptions Insertion => new() { KeepIdentity = true, BulkCopyType = BulkCopyType.ProviderSpecific };

        // The version decides the type of the counter.
        public override string CreatorFor(string provider) => provider;

        public override Task<long?> ReadCounterAsync(DataConnection database, JournalTableConfig tables) =>
            database.ExecuteAsync<long?>($"SELECT pg_sequence_last_value({Sequence}::regclass)", NamesOf(tables));

        public override Task SetCounterAsync(DataConnection database, JournalTableConfig tables, long last) =>
            database.ExecuteAsync($"SELECT setval({Sequence}, @last)", [.. NamesOf(tables), new DataParameter("last", last)]);

        private static DataParameter[] NamesOf(JournalTableConfig tables) =>
        [
            new("schema", tables.SchemaName is "" ? null : tables.SchemaName, DataType.Text),
            new("table", tables.EventJournalTable.Name, DataType.Text),
            new("column", tables.EventJournalTable.ColumnNames.Ordering, DataType.Text),
        ];
    }

    private sealed class MySql : SqlDialect
    {
        public override string Provider => "MySqlConnector";

        public override bool IgnoresCase => true;

        // Since version 8, the server answers from a cache unless it is told not to.
        public override Task<long?> ReadCounterAsync(DataConnection database, JournalTableConfig tables) => database.ExecuteAsync<long?>(
            """
            /*!80003 SET SESSION information_schema_stats_expiry = 0 */;
            SELECT CAST(max(auto_increment) AS SIGNED) - 1 FROM information_schema.tables
            WHERE table_schema = database() AND table_name = @table
            """,
            new DataParameter("table", tables.EventJournalTable.Name));
    }

    // Inserted offsets raise its counter.
    private sealed class SqlServer : SqlDialect
    {
        public override string Provider => ProviderName.SqlServer2012;

        public override bool IgnoresCase => true;

        public override bool NeedsCultures => true;

        public override bool HasSnapshotDates => true;

        // A request has at most 2,100 parameters. linq2db would take 2,099, and the driver adds two.
        public override BulkCopyOptions Insertion => base.Insertion with { MaxParametersForBatch = 2000 };

        // The plugin would repeat a failed statement, although the failure may have rolled back our transaction.
        public override DataOptions Adjust(DataOptions options) => options.UseRetryPolicy(new NoRetries());

        // IDENT_CURRENT would be 1 for a table that has never had a row.
        public override Task<long?> ReadCounterAsync(DataConnection database, JournalTableConfig tables) => database.ExecuteAsync<long?>(
            "SELECT CAST(max(last_value) AS bigint) FROM sys.identity_columns WHERE object_id = OBJECT_ID(@table)",
            new DataParameter(
                "table", (tables.SchemaName is [_, ..] schema ? $"{Quote(schema)}." : "") + Quote(tables.EventJournalTable.Name)));

        private static string Quote(string name) => $"[{name.Replace("]", "]]", StringComparison.Ordinal)}]";
    }

    private sealed class NoRetries : IRetryPolicy
    {
        public TResult Execute<TResult>(Func<TResult> operation) => operation();

        public void Execute(Action operation) => operation();

        public Task<TResult> ExecuteAsync<TResult>(
            Func<CancellationToken, Task<TResult>> operation, CancellationToken cancellationToken = default) =>
            operation(cancellationToken);

        public Task ExecuteAsync(Func<CancellationToken, Task> operation, CancellationToken cancellationToken = default) =>
            operation(cancellationToken);
    }

    private sealed class Sqlite : SqlDialect
    {
        public override string Provider => ProviderName.SQLiteMS;

        public override bool CommitsOutOfOrder => false;

        public override void RequireExisting(string connectionString)
        {
            string file = new SqliteConnectionStringBuilder(connectionString).DataSource;
            if (!file.StartsWith("file:", StringComparison.Ordinal) && !File.Exists(file))
            {
                throw new MigrationException($"The SQLite file '{file}' does not exist.", ExitCode.Storage);
            }
        }

        public override string NameOf(DbConnection connection) => Path.GetFileName(connection.DataSource) is { Length: > 0 } file
            ? file
            : throw new MigrationException("The connection string names no SQLite file. Write Data Source=FILE.", ExitCode.Configuration);

        public override async Task<long?> ReadCounterAsync(DataConnection database, JournalTableConfig tables) =>
            await database.ExecuteAsync<long>("SELECT count(*) FROM sqlite_master WHERE name = 'sqlite_sequence'")
                .ConfigureAwait(false) == 0
                ? null
                : await database.ExecuteAsync<long?>(
                    "SELECT max(seq) FROM sqlite_sequence WHERE name = @table COLLATE NOCASE",
                    new DataParameter("table", tables.EventJournalTable.Name)).ConfigureAwait(false);
    }
}
