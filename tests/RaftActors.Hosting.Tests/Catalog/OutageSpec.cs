using RaftActors.Hosting.Tests.Membership;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>Draining a node while another one is dead.</summary>
[Collection(VirtualTime.Name)]
public sealed class OutageSpec
{
    [Fact]
    public async Task Drain_with_two_of_five_nodes_dead_must_name_the_streams_without_a_quorum_and_finish_after_their_recovery()
    {
        await using VirtualHosts cluster =
            await Accounts.StartVirtualAsync(5, options => options.Settings = "snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0");
        await cluster.ReadyAsync();
        await cluster.FillAsync(5);
        await Poll.UntilAsync(() => cluster.Running.All(node => cluster.Replicas(node).Length == 3));
        await cluster.SettledAsync();
        IReadOnlyList<CatalogStream<Deposit>> all = await cluster.Catalog(1).ListAsync();
        CatalogStream<Deposit> held = all.First(account => account.Local is not null);
        await held.Local!.HoldLogAsync("outbox", LogIndex.Zero);
        Assert.IsType<SnapshotCompleted>(await held.Local.Stream.TakeSnapshotAsync());
        NodeId[] dead = [.. held.Nodes.Where(node => node.Value != 1)];
        CatalogStream<Deposit>[] stuck = [.. all.Where(account => dead.All(account.Nodes.Contains)).OrderBy(account => account.Id)];
        await cluster.StopAsync([.. dead.Select(node => (int)node.Value)]);

        (int code, string output) = await cluster.ToolAsync($"nodes drain --id {cluster.Running.Last()}");
        Assert.True(code == 1 && output.Contains($"drain nodes {dead[0]} and {dead[1]} first", StringComparison.Ordinal), output);

        (code, output) = await cluster.ToolAsync($"nodes drain --id {dead[0]}");
        string names = string.Join(", ", stuck.Select(account => $"accounts/{account.Name}"));
        string recover = $"nodes recover --id {dead[0]} --id {dead[1]} --node {cluster.Address(1)} --system {HostCluster.SystemName}";
        Assert.True(code == 1 && output.Contains($"nodes {dead[0]} and {dead[1]}: {names}.", StringComparison.Ordinal), output);
        Assert.Contains($"raftactors {recover}", output);

        string words = $"lose data in {stuck.Length} stream{(stuck.Length == 1 ? "" : "s")}";
        (code, output) = await cluster.RunToolAsync([.. recover.Split(' '), "--confirm", words]);
        Assert.True(code == 0, output);
        (code, output) = await cluster.ToolAsync($"nodes drain --id {dead[0]}");
        Assert.True(code == 0, output);

        Assert.Equal(cluster.Running, held.Nodes.Select(node => (int)node.Value));
        await cluster.Catalog(1).DrainAsync(dead[1]).WaitAsync(Poll.Limit);
        await cluster.SettledAsync();
        long[] balances = await Task.WhenAll(Enumerable.Range(1, 5).Select(n => cluster.BalanceAsync(1, $"a{n}")));
        Assert.Equal([1L, 2, 3, 4, 5], balances);
        foreach (int node in cluster.Running)
        {
            RaftStream<Deposit> replica = (await cluster.OpenAsync(node, held.Name)).Local!;
            Assert.Equal(held.Name, $"a{(await replica.SubscribeAsync().FirstAsync()).Command.Amount}");
        }
    }
}
