using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Failover;

/// <summary>While a healthy majority exists, a request to a healthy node of the README's program gets its result, exactly once.</summary>
public sealed class FailoverSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(0.8);

    // Twice the goal, which the life-cycle test checks in virtual time.
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(20);

    private readonly CounterNodes _nodes = new(output);

    private enum Fault
    {
        Kill,
        Freeze,
        SlowDisk,
        HungDisk,
        SlowDisks,
    }

    [SlowDiskFact]
    public Task Callers_do_not_notice_a_slow_disk_or_the_kill_of_the_leader() => RunAsync(Fault.SlowDisk, Fault.Kill);

    [SlowDiskFact]
    [Trait("Tier", "Extended")]
    public Task Callers_do_not_notice_any_failure_of_the_leader() => RunAsync([.. Enum.GetValues<Fault>(), .. Enum.GetValues<Fault>()]);

    public void Dispose() => _nodes.Dispose();

    private async Task RunAsync(params Fault[] faults)
    {
        await _nodes.StartAllAsync();
        foreach (Fault fault in faults)
        {
            // A request that an earlier fault has left open is decided before the next one through its node.
            foreach (int node in CounterNodes.All)
            {
                if (_nodes[node].HasExited)
                {
                    _nodes.Start(node);
                }

                await _nodes.GetAsync(node, "/health/ready");
                await _nodes.SendAsync(node, HttpMethod.Post, "/add/0");
            }

            await InjectAsync(fault);
        }
    }

    private async Task InjectAsync(Fault fault)
    {
        long before = await _nodes.TotalAsync(1);
        Dictionary<int, PacedWriters> writers = CounterNodes.All.ToDictionary(node => node, node => new PacedWriters(_nodes, node));
        try
        {
            await Task.WhenAll(writers.Values.Select(w => w.ReachRateAsync(Poll.Limit)));
            int leader = await _nodes.LeaderAsync();
            int[] healthy = [.. CounterNodes.All.Where(node => node != leader || fault == Fault.SlowDisks)];
            _nodes.Note($"{fault}; node {leader} leads");
            await (fault switch
            {
                Fault.Kill => _nodes.KillAsync(leader),
                Fault.Freeze => Task.Run(() => _nodes[leader].Signal("STOP")),
                Fault.SlowDisks => Task.WhenAll(healthy.Select(node => _nodes.DelaySyncsAsync(node, SlowSync))),
                _ => _nodes.DelaySyncsAsync(leader, fault == Fault.SlowDisk ? SlowSync : TimeSpan.FromHours(1)),
            });
            await Task.WhenAll(healthy.Select(node =>
                fault == Fault.SlowDisks ? writers[node].AnsweredAsync(20) : writers[node].ReachRateAsync(Recovery)));
            _nodes.Note("The healthy nodes serve");
            if (fault == Fault.SlowDisks)
            {
                Assert.Equal(leader, await _nodes.LeaderAsync());
            }

            // The return of the failed node must cost nothing either.
            Array.ForEach(CounterNodes.All, _nodes.RepairDisk);
            _nodes[leader].Signal("CONT");
            await Task.WhenAll(healthy.Select(node => writers[node].ReachRateAsync(Recovery)));
            await Task.WhenAll(writers.Values.Select(w => w.StopAsync()));
            long after = await _nodes.TotalAsync(healthy[0]);
            Array.ForEach(healthy, node => writers[node].MustHaveCountedOnce(before, after));
        }
        finally
        {
            _ = Task.WhenAll(writers.Values.Select(w => w.StopAsync()));
        }
    }
}
