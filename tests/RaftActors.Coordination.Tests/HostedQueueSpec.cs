using Akka.Actor;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests;

/// <summary>Applications that contend for a lock. They renew only every 6 minutes, so a waiter that is not woken fails its test.</summary>
[Trait("Tier", "Quick")]
public sealed class HostedQueueSpec(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly string[] RareRenewals = ["Lease:Timeout=01:00:00", "Lease:OperationTimeout=00:01:00"];

    // Metrics are told apart by this name.
    private readonly HostCluster _cluster = new(1) { Name = "queues" };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Two_workers_on_each_of_two_nodes_must_take_turns()
    {
        HostedNode[] nodes =
            [await HostedNode.StartVoterAsync(_cluster, RareRenewals), await HostedNode.StartClientAsync(_cluster, RareRenewals)];
        await Task.WhenAll(nodes.Select(FlushAsync));
        int[] turns = new int[4];
        int holders = 0;
        long lastToken = 0;

        await Task.WhenAll(Enumerable.Range(0, turns.Length).Select(async worker =>
        {
            while (turns.Min() < 25 && turns.Max() < 1000)
            {
                await using RaftLock held = await nodes[worker % 2].Locks.AcquireAsync("invoices");
                Assert.Equal(1, Interlocked.Increment(ref holders));
                Assert.True(held.FencingToken > lastToken);
                lastToken = held.FencingToken;
                turns[worker]++;
                await Task.Yield();
                Interlocked.Decrement(ref holders);
            }
        })).WaitAsync(Poll.Limit);

        output.WriteLine($"turns: {string.Join(", ", turns)}");
        Assert.InRange(turns.Min(), 25, 1000);
    }

    [Fact]
    public async Task Waiters_must_be_served_in_order_past_those_that_cancel_stop_or_die()
    {
        HostedNode voter = await HostedNode.StartVoterAsync(_cluster, RareRenewals);
        HostedNode[] clients = await Task.WhenAll(
            HostedNode.StartClientAsync(_cluster, RareRenewals),
            HostedNode.StartClientAsync(_cluster, RareRenewals),
            HostedNode.StartClientAsync(_cluster));
        (HostedNode client, HostedNode stopping, HostedNode dying) = (clients[0], clients[1], clients[2]);
        using CancellationTokenSource impatient = new();
        RaftLock held = await voter.Locks.AcquireAsync("invoices");
        List<Task<RaftLock>> waiters = [];
        foreach (HostedNode node in (HostedNode[])[client, stopping, dying, client, voter, voter, client])
        {
            waiters.Add(node.Locks.AcquireAsync("invoices", waiters.Count == 0 ? impatient.Token : default));
            await FlushAsync(node);
        }

        Assert.Equal((1, 7, 0), (Metric("held"), Metric("waiting"), Metric("lost")));
        await impatient.CancelAsync();
        await stopping.StopAsync();
        ((ExtendedActorSystem)dying.System).Abort();
        await dying.System.WhenTerminated;

        foreach (Task<RaftLock> next in waiters[3..])
        {
            await held.DisposeAsync();
            held = await next.WaitAsync(Poll.Limit);
        }

        await _cluster.WarnedAsync("has not taken its turn");
        Assert.Equal((1, 0), (Metric("held"), Metric("waiting")));
    }

    /// <summary>Returns when the voters have everything that the node has asked for so far.</summary>
    private static async Task FlushAsync(HostedNode node)
    {
        await using RaftLock held = await node.Locks.AcquireAsync("flush").WaitAsync(Poll.Limit);
    }

    private long Metric(string name) => HostedNode.Metric(_cluster, name);
}
