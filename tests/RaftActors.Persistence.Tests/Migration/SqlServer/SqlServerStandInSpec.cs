using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Persistence.Tests.Migration.SqlServer;

/// <summary>The tool, with Microsoft's driver, against a <see cref="TdsServer"/>. That is no real SQL Server.</summary>
[Trait("Tier", "Extended")]
public sealed class SqlServerStandInSpec
{
    [Theory]
    [InlineData("SqlServer", """default { schema-name = "Shop", journal.table-name = events, snapshot.table-name = states }""")]
    [InlineData("SqlServer.2019", "table-mapping = sql-server, delete-compatibility-mode = true, tag-write-mode = Csv")]
    public async Task A_journal_must_come_back_from_the_tables_that_the_plugin_creates(string provider, string tables)
    {
        await using MovingCluster first = await MovingCluster.StartNewAsync(voters: 1);
        await using MovingCluster second = await MovingCluster.StartNewAsync(voters: 1);
        using TdsServer server = new(first.Folder.File("server.db"));
        string file = first.SqlFile(provider, server.Connection, tables);
        Service old = Service.OnRaft(first.System(1));
        string large = "green " + new string('x', 300_000);
        await old.WriteAsync("many", [.. Enumerable.Range(0, 2100).Select(i => $"green {i}")]);
        await old.WriteAsync("B's/日本", large, "plain");
        await old.WriteAsync("a", "one");
        await old.CompactAsync("a");
        (await first.RunAsync("export", "--sql", file, "--live")).MustBe(0, "unfinished");
        await old.CompactAsync("B's/日本");
        await old.DeleteSnapshotsAsync("a", 1);
        await old.WriteAsync("B's/日本", "green pear");
        await old.WriteAsync("last", "green and gone");
        long seen = (await old.GreenAsync(0))[^1].Offset;
        await old.CompactAsync("last");

        (await first.RunAsync("export", "--sql", file)).MustBe(0, "\"events\":2101,\"persistence_ids\":4,\"snapshots\":2");
        (await second.RunAsync("import", "--sql", file)).MustBe(0, "\"events\":2101,\"persistence_ids\":4,\"snapshots\":2");

        Service moved = Service.OnRaft(second.System(1));
        Assert.Equal(await old.AllEventsAsync(), await moved.AllEventsAsync());
        Assert.Equal(await old.SnapshotAsync("B's/日本"), await moved.SnapshotAsync("B's/日本"));
        Assert.Equal([large, "plain", "green pear"], await moved.RecoverAsync("B's/日本"));
        Assert.Equal(2, await moved.WriteAsync("a", "green again"));
        Assert.Equal([(seen + 1, "green again")], await moved.GreenAsync(seen));
        Assert.InRange(server.Requests.Max(request => request.Parameters), 1900, 2098);
    }

    [Fact]
    public async Task Ids_that_the_collation_confuses_must_be_named_in_both_directions()
    {
        await using MovingCluster first = await MovingCluster.StartNewAsync(voters: 1);
        await using MovingCluster second = await MovingCluster.StartNewAsync(voters: 1);
        using TdsServer server = new(first.Folder.File("server.db"));
        string[] database = ["--provider", "SqlServer.2022", "--connection", server.Connection];
        await Service.OnRaft(first.System(1)).WriteAsync("cart", "one", "two");
        (await first.RunAsync("export", [.. database, "--live"])).MustBe(0);
        await Service.OnRaft(first.System(1)).WriteAsync("Cart", "another");

        (await first.RunAsync("export", database)).MustBe(5, "a database with a binary collation");

        await SqliteMoveSpec.ExecuteAsync(
            server.Database, "DELETE FROM journal WHERE deleted; UPDATE journal SET persistence_id = 'CART' WHERE sequence_number = 2");
        (await second.RunAsync("import", database)).MustBe(1, "many collations ignore case");
    }

    [Fact]
    public async Task A_server_that_is_down_must_be_reported_without_the_password()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        string nobody = $"Server=127.0.0.1,{cluster.NewPort()};User ID=u;Password=secret;Connect Timeout=1";

        ProcessResult result = await cluster.RunAsync("import", "--provider", "SqlServer", "--connection", nobody);

        Assert.DoesNotContain(
            "secret", result.MustBe(5, "Cannot connect").MustBe(5, "server was not found").Text, StringComparison.Ordinal);
    }
}
