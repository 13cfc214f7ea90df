using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>Services that run only where a stream is led.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class LeaderServiceSpec
{
    [Fact]
    [Trait("Tier", "Full")]
    public async Task Service_must_follow_the_leader_with_growing_terms_and_be_cancelled_without_a_quorum()
    {
        RecordedService.Runs runs = new();
        Warehouse warehouse = new();
        await using VirtualHosts cluster = new(
            3,
            builder =>
            {
                builder.Services.AddRaftLeaderService<Exporter>("counter");
                builder.Services.AddRaftLeaderService<RecordedService>("counter").AddSingleton(runs).AddSingleton(warehouse);
            },
            akka => akka.WithRaftStream<Counter>("counter"))
        {
            Timeouts = HostCluster.QuickElections,
        };
        await cluster.StartAllAsync();

        RecordedService first = await runs.OnlyAsync();
        await first.Leader.Typed<Add>().WriteAsync(new Add(7));
        await Poll.UntilAsync(() => warehouse.Stored.Total == 7);
        await first.Leader.Stream.StepDownAsync();
        RecordedService second = await runs.OnlyAsync(after: first.Leader.Term);
        await Poll.UntilAsync(() => first.IsDisposed);

        await cluster.StopAsync(second.Node);
        Assert.True(second.IsDisposed);
        RecordedService third = await runs.OnlyAsync(after: second.Leader.Term);
        await Poll.UntilAsync(() => warehouse.Stored.Token >= third.Leader.Term.Value);

        await cluster.StopAsync([.. cluster.Running.Where(node => node != third.Node)]);
        await Poll.UntilAsync(() => runs.Active.Length == 0);
        Assert.Distinct(runs.All.Select(run => run.Leader.Term));
        Assert.All(runs.All, run => Assert.Equal("counter", run.Leader.Name));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Service_of_an_idle_stream_must_be_cancelled_when_the_followers_are_gone()
    {
        RecordedService.Runs runs = new();
        await using VirtualHosts cluster = Cluster<Counter>(runs, nodes: 3);
        await cluster.StartAllAsync();
        RecordedService run = await runs.OnlyAsync();

        // Idle for twice quiesce-after, so the leader has no timers of its own.
        await Poll.UntilAsync(async () =>
            TimeProvider.System.GetUtcNow() - (await run.Leader.Stream.GetStatusAsync()).LeaderSince > TimeSpan.FromSeconds(2));
        await cluster.StopAsync([.. cluster.Running.Where(node => node != run.Node)]);

        await Poll.UntilAsync(() => runs.Active.Length == 0);
    }

    [Fact]
    public async Task Service_that_throws_must_be_logged_and_run_again_on_a_new_instance_until_it_returns()
    {
        int calls = 0;
        RecordedService.Runs runs = new()
        {
            Work = _ => Interlocked.Increment(ref calls) == 1 ? throw new IOException("the export failed") : Task.CompletedTask,
        };
        await using VirtualHosts cluster = Cluster<Counter>(runs);
        await cluster.StartAllAsync();

        await Poll.UntilAsync(() => runs.All.Count(run => run.IsDisposed) == 2);
        await cluster.WarnedAsync("the export failed");
        await cluster.StopAsync(1);
        Assert.Equal(2, runs.All.Distinct().Count());
        Assert.Single(runs.All.DistinctBy(run => run.Leader.Term));
    }

    [Fact]
    public async Task Next_run_must_wait_until_the_cancelled_one_has_ended()
    {
        TaskCompletionSource mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
        RecordedService.Runs runs = new() { Work = _ => mayEnd.Task };
        await using VirtualHosts cluster = Cluster<Counter>(runs);
        await cluster.StartAllAsync();
        RecordedService first = await runs.OnlyAsync();

        await first.Leader.Stream.StepDownAsync();
        await first.Leader.Stream.TriggerElectionAsync();
        await Poll.UntilAsync(() => first.Leader.Stream.GetStatusAsync(), s => s.IsReady && s.Term > first.Leader.Term);
        await first.Leader.Typed<Add>().ProposeAsync(new Add(1));
        int started = runs.All.Count;
        mayEnd.SetResult();

        await runs.OnlyAsync(after: first.Leader.Term);
        Assert.Equal(1, started);
    }

    [Fact]
    public async Task Service_must_be_cancelled_when_the_state_machine_fails()
    {
        RecordedService.Runs runs = new();
        await using VirtualHosts cluster = Cluster<Failing>(runs, settings: "raft-actors.stream-defaults.stop-on-exception = on");
        await cluster.StartAllAsync();
        RecordedService run = await runs.OnlyAsync();

        await Assert.ThrowsAsync<ProposalFailedException>(() => run.Leader.Typed<Add>().ProposeAsync(new Add(1)));

        await Poll.UntilAsync(() => run.IsDisposed);
    }

    [Fact]
    public async Task Misspelt_stream_name_must_be_logged()
    {
        await using VirtualHosts cluster = new(
            1, builder => builder.Services.AddRaftLeaderService<Exporter>("countr"), akka => akka.WithRaftStream<Counter>("counter"));
        await cluster.StartAllAsync();

        await cluster.WarnedAsync("named 'countr', which this node does not run");
    }

    // Registered twice, which must not run it twice.
    private static VirtualHosts Cluster<TMachine>(RecordedService.Runs runs, int nodes = 1, string settings = "")
        where TMachine : class => new(
            nodes,
            builder => builder.Services.AddSingleton(runs)
                .AddRaftLeaderService<RecordedService>("counter").AddRaftLeaderService<RecordedService>("counter"),
            akka => akka.WithRaftStream<TMachine>("counter"))
        {
            Timeouts = nodes == 1 ? HostCluster.Steady : HostCluster.QuickElections,
            Settings = settings,
        };

    private sealed class Failing : IStateMachine<Add, long>
    {
        public long Apply(Add command) => throw new InvalidOperationException("a defect");
    }
}
