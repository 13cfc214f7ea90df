using Npgsql;
using RaftActors.Hosting;
using RaftActors.Journal.Tests.PostgreSql;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Persistence.Tests.Migration;

[Trait("Tier", "Extended")]
public sealed class PostgreSqlMoveSpec(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const string Tables = """default { schema-name = "Shop", journal.table-name = events, snapshot.table-name = states }""";

    [PostgreSqlFact]
    public async Task A_service_must_move_in_and_out_through_a_kill_and_an_election_and_keep_its_offsets()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 3);
        string database = await NewDatabaseAsync();
        string source = cluster.SqlFile("PostgreSQL", database, Tables);
        Service old = await cluster.StartOnSqlAsync(source);
        string large = "green " + new string('x', 300_000);
        string[] many = [.. Enumerable.Range(0, 5000).Select(i => $"entry {i}")];
        await old.WriteAsync("a/Ä", "green apple", large);
        await old.WriteAsync("many", many);
        await old.WriteAsync("compacted", large, "plain");
        await old.CompactAsync("compacted");
        await old.WriteAsync("compacted", "green pear");
        await old.WriteAsync("deleted", "green last");
        long seen = (await old.GreenAsync(0))[^1].Offset;
        await old.CompactAsync("deleted");
        await old.DeleteSnapshotsAsync("deleted", 1);
        string[] events = await old.AllEventsAsync();

        Service moved = Service.OnRaft(cluster.System(1));
        using (TestProcess killed = cluster.Command("import", "--sql", source).Start())
        {
            await killed.UntilAsync(moved.HasEventsAsync);
            await killed.KillAsync();
        }

        using TestProcess resumed =
            cluster.Command("import", "--sql", source, "--connection", $"{database};Application Name=resumed").Start();
        await resumed.UntilAsync(async () => resumed.HasExited || await IsCopyingAsync(database));
        RaftStream member = RaftStreams.Get(cluster.System(1)).GetStream(RaftStreamOptions.IdOf("raft-persistence"));
        await cluster.StopAsync((int)(await Poll.UntilAsync(() => member.GetStatusAsync(), status => !status.Leader.IsNone)).Leader.Value);
        (await resumed.WaitAsync()).MustBe(0, "\"events\":5003,\"persistence_ids\":4,\"snapshots\":1");

        moved = Service.OnRaft(cluster.System(cluster.Running.First()));
        Assert.Equal(events, await moved.AllEventsAsync());
        Assert.Equal(await old.SnapshotAsync("compacted"), await moved.SnapshotAsync("compacted"));
        Assert.Equal([large, "plain", "green pear"], await moved.RecoverAsync("compacted"));
        Assert.Equal(2, await moved.WriteAsync("deleted", "green again"));
        Assert.Equal([(seen + 1, "green again")], await moved.GreenAsync(seen));
        Assert.Equal(5001, await moved.WriteAsync("many", "more"));
        await moved.WriteAsync("brief", "green and gone", "green too");
        seen = (await moved.GreenAsync(seen))[^1].Offset;
        await moved.CompactAsync("brief");
        await moved.DeleteSnapshotsAsync("brief", 2);

        // This provider's offsets are GENERATED ALWAYS.
        string destination = cluster.SqlFile("PostgreSQL.15", await NewDatabaseAsync(), Tables);
        (await cluster.RunAsync("export", "--sql", destination)).MustBe(0, "\"events\":5005,\"persistence_ids\":5,\"snapshots\":1");

        Service back = await cluster.StartOnSqlAsync(destination);
        Assert.Equal(await moved.AllEventsAsync(), await back.AllEventsAsync());
        Assert.Equal(await old.SnapshotAsync("compacted"), await back.SnapshotAsync("compacted"));
        Assert.Equal(many.Append("more"), await back.RecoverAsync("many"));
        Assert.Equal([large, "plain", "green pear"], await back.RecoverAsync("compacted"));
        Assert.Equal(3, await back.WriteAsync("brief", "green at home"));
        Assert.Equal([(seen + 1, "green at home")], await back.GreenAsync(seen));
    }

    // It connects to the database once it has found the stream.
    private static async Task<bool> IsCopyingAsync(string database) =>
        await ExecuteAsync(database, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'resumed'") is > 0L;

    private static async Task<object?> ExecuteAsync(string database, string text)
    {
        await using NpgsqlConnection connection = new(database);
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(text, connection);
        return await command.ExecuteScalarAsync();
    }

    private async Task<string> NewDatabaseAsync()
    {
        string database = await server.NewDatabaseAsync();
        await ExecuteAsync(database, "CREATE SCHEMA \"Shop\"");
        return database.Replace(";Pooling=false", "", StringComparison.Ordinal);
    }
}
