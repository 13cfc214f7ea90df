using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Persistence.Tests.Migration.SqlServer;

/// <summary>The tool, with Microsoft's driver, against a <see cref="TdsServer"/>. That is no real SQL Server.</summary>
[Trait("Tier", "Extended")]
public sealed class SqlServerStandInSpec
{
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
