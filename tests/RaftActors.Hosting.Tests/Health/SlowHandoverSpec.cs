using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>All disks become slow just as the leader's host stops or is killed. One term must be enough.</summary>
[Collection(VirtualTime.Name)]
public sealed class SlowHandoverSpec
{
    [Theory]
    [InlineData(3, false, 0.8)]
    [InlineData(3, false, 2)]
    [InlineData(3, false, 5)]
    [InlineData(3, true, 0.8)]
    [InlineData(3, true, 2)]
    [InlineData(3, true, 5)]
    [InlineData(5, true, 2)]
    public async Task The_successor_must_be_elected_in_one_term(int nodes, bool isKilled, double syncSeconds)
    {
        await using VirtualHosts cluster =
            new(nodes, streams: akka => akka.WithRaftStream<Account>("account")) { Timeouts = HostCluster.ProductDefaults };
        await cluster.StartAllAsync();
        foreach (int node in cluster.Founders)
        {
            await Poll.UntilAsync(async () => (await cluster.Stream(node, "account").GetStatusAsync()).IsReady);
        }

        await cluster.Stream(1, "account").Typed<Deposit>(cluster.System(1)).ProposeAsync(new Deposit(1));
        await Task.Delay(TimeSpan.FromSeconds(1));
        StreamStatus before = await cluster.Stream(1, "account").GetStatusAsync();
        int leader = (int)before.Leader.Value;
        int[] others = [.. cluster.Founders.Except([leader])];

        Array.ForEach([.. cluster.Founders], node => cluster.MachineOf(node).DiskDelay = TimeSpan.FromSeconds(syncSeconds));
        if (isKilled)
        {
            cluster.MachineOf(leader).Kill();
        }

        Task stopped = cluster.StopAsync(leader);
        await Task.Delay(TimeSpan.FromSeconds((3 * syncSeconds) + 0.5));

        StreamStatus[] after = await Task.WhenAll(others.Select(node => cluster.Stream(node, "account").GetStatusAsync()));
        Array.ForEach(others, node => cluster.MachineOf(node).DiskDelay = TimeSpan.Zero);
        await stopped;
        Assert.All(after, status => Assert.Equal(before.Term.Next, status.Term));
        Assert.Single(after, status => status.Role == Role.Leader);
    }
}
