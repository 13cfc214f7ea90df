using Microsoft.Data.SqlClient;

namespace RaftActors.Persistence.Tests.Migration.SqlServer;

/// <summary>Needs a real SQL Server, on which it creates and drops databases. docs/internals/testing.md says how to name one.</summary>
[Trait("Tier", "Extended")]
public sealed class SqlServerMoveSpec : DatabaseMove, IAsyncLifetime
{
    private const string Variable = "RAFT_SQLSERVER";

    private static readonly string? Server = Environment.GetEnvironmentVariable(Variable);

    private readonly List<string> _databases = [];

    [SqlServerFact]
    public Task A_service_must_move_in_and_out_through_a_kill_and_an_election_and_keep_its_offsets() => MoveInAndOutAsync(
        "SqlServer.2022", "SqlServer", """default { schema-name = "Shop", journal.table-name = events, snapshot.table-name = states }""");

    [SqlServerFact]
    public Task So_must_one_with_the_tables_of_the_older_plugin() => MoveInAndOutAsync(
        "SqlServer.2019",
        "SqlServer.2019",
        "table-mapping = sql-server, delete-compatibility-mode = true, tag-write-mode = Csv, tag-read-mode = Csv");

    public Task InitializeAsync()
    {
        // The driver reads this switch before the environment, which has given the process its cultures.
        AppContext.SetSwitch("System.Globalization.Invariant", isEnabled: false);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (string name in _databases)
        {
            await ExecuteAsync(Server!, $"ALTER DATABASE {name} SET SINGLE_USER WITH ROLLBACK IMMEDIATE; DROP DATABASE {name}");
        }
    }

    protected override async Task<bool> IsCopyingAsync(string database) =>
        await ExecuteAsync(database, "SELECT count(*) FROM sys.dm_exec_sessions WHERE program_name = 'resumed'") is > 0;

    protected override async Task<string> NewDatabaseAsync()
    {
        string name = $"raft_{Guid.NewGuid():N}";
        await ExecuteAsync(Server!, $"CREATE DATABASE {name}");
        _databases.Add(name);
        string database = new SqlConnectionStringBuilder(Server) { InitialCatalog = name }.ConnectionString;
        await ExecuteAsync(database, "CREATE SCHEMA Shop");
        return database;
    }

    private static async Task<object?> ExecuteAsync(string database, string text)
    {
        await using SqlConnection connection = new(database);
        await connection.OpenAsync();
        await using SqlCommand command = new(text, connection);
        return await command.ExecuteScalarAsync();
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class SqlServerFactAttribute : FactAttribute
    {
        public SqlServerFactAttribute() =>
            Skip = string.IsNullOrEmpty(Server) ? $"{Variable} has no connection string of a SQL Server." : null;
    }
}
