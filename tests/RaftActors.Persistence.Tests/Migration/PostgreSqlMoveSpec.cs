using Npgsql;
using RaftActors.Journal.Tests.PostgreSql;

namespace RaftActors.Persistence.Tests.Migration;

[Trait("Tier", "Extended")]
public sealed class PostgreSqlMoveSpec(PostgreSqlServer server) : DatabaseMove, IClassFixture<PostgreSqlServer>
{
    private const string Tables = """default { schema-name = "Shop", journal.table-name = events, snapshot.table-name = states }""";

    [PostgreSqlFact]
    public Task A_service_must_move_in_and_out_through_a_kill_and_an_election_and_keep_its_offsets() =>
        MoveInAndOutAsync("PostgreSQL", "PostgreSQL.15", Tables); // The offsets of the second are GENERATED ALWAYS.

    protected override async Task<bool> IsCopyingAsync(string database) =>
        await ExecuteAsync(database, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'resumed'") is > 0L;

    protected override async Task<string> NewDatabaseAsync()
    {
        string database = await server.NewDatabaseAsync();
        await ExecuteAsync(database, "CREATE SCHEMA \"Shop\"");
        return database.Replace(";Pooling=false", "", StringComparison.Ordinal);
    }

    private static async Task<object?> ExecuteAsync(string database, string text)
    {
        await using NpgsqlConnection connection = new(database);
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(text, connection);
        return await command.ExecuteScalarAsync();
    }
}
