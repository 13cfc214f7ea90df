using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>Services that only some nodes have, and the fence of services and readers on typed streams and catalogs.</summary>
[Collection(VirtualTime.Name)]
public sealed class JobPlacementSpec
{
    private const string Name = "counter";

    private readonly HashSet<int> _workers = [];

    [Fact]
    public async Task Service_must_run_on_a_follower_and_follow_a_rolling_deployment()
    {
        RecordedService.Runs runs = new();
        await using VirtualHosts cluster = await StartAsync(runs);
        int worker = Next(await LeaderAsync(cluster));

        _workers.Add(worker);
        await RestartAsync(cluster, worker);
        RecordedService run = await runs.OnlyAsync();
        await DelayAsync(60);
        Assert.Equal(worker, Assert.Single(runs.Active).Node);
        Assert.NotEqual(worker, await LeaderAsync(cluster));
        Assert.Single(runs.All);

        _workers.Clear();
        await RestartAsync(cluster, worker);
        await DelayAsync(30);
        Assert.True(run.IsDisposed);
        Assert.Single(runs.All);
        Assert.Equal("", await ProblemsAsync(cluster));
    }

    [Fact]
    public async Task Different_services_must_run_on_their_different_nodes()
    {
        RecordedService.Runs runs = new();
        Warehouse warehouse = new();
        _workers.Add(2);
        await using VirtualHosts cluster = await StartAsync(
            runs, host => _ = NodeOf(host) == 3 ? host.Services.AddSingleton(warehouse).AddRaftLeaderService<Exporter>(Name) : null);

        await cluster.System(1).GetRaftStream<Add, long>(Name).ProposeAsync(new Add(7));

        await Poll.UntilAsync(() => warehouse.Stored.Total == 7);
        Assert.Equal(2, (await runs.OnlyAsync()).Node);
    }

    [Fact]
    public async Task Successor_of_a_worker_that_stops_must_have_a_higher_token()
    {
        RecordedService.Runs runs = new();
        _workers.UnionWith([2, 3]);
        await using VirtualHosts cluster = await StartAsync(runs);
        await LeadAsync(cluster, 1);
        RecordedService first = await runs.OnlyAsync();

        await cluster.StopAsync(first.Node);
        await DelayAsync(2);

        Assert.True(Assert.Single(runs.Active).Leader.Term > first.Leader.Term);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Paused_worker_must_be_replaced_with_a_higher_token_and_write_nothing(bool usesSession)
    {
        TaskCompletionSource resumed = new();
        TaskCompletionSource<Task> written = new();
        RecordedService? paused = null;
        RecordedService.Runs runs = new() { Work = WriteLateAsync };
        _workers.UnionWith([2, 3]);
        await using VirtualHosts cluster = await StartAsync(runs);
        await LeadAsync(cluster, 1);
        RecordedService first = await runs.OnlyAsync();
        paused = first;
        cluster.MachineOf(first.Node).IsFrozen = true;

        await Poll.UntilAsync(() => runs.Active.Length == 2);
        resumed.SetResult();
        Task write = await written.Task;
        cluster.MachineOf(first.Node).IsFrozen = false;

        Assert.True((await Assert.ThrowsAsync<ProposalFailedException>(() => write)).IsCertainlyNotApplied);
        RecordedService second = await runs.OnlyAsync(after: first.Leader.Term);
        Assert.Equal(1, await second.Leader.Typed<Add>().ProposeAsync(new Add(1)) as long?);

        async Task WriteLateAsync(RecordedService run)
        {
            RaftStream<Add> counter = run.Leader.Typed<Add>();
            RaftSession<Add, object?> session = await counter.OpenSessionAsync();
            await resumed.Task.WaitAsync(run.Token);
            if (run == paused)
            {
                written.SetResult(usesSession ? session.ProposeAsync(new Add(100)) : counter.ProposeAsync(new Add(100)));
            }

            await Task.Delay(Timeout.Infinite, run.Token);
        }
    }

    [Fact]
    public async Task Run_that_has_missed_a_term_must_not_be_extended_by_the_next_leader()
    {
        TaskCompletionSource<Task> written = new();
        TaskCompletionSource resumed = new();
        RecordedService.Runs runs = new() { Work = WriteLateAsync };
        _workers.UnionWith([1, 2, 3]);
        await using VirtualHosts cluster = await StartAsync(runs);
        RecordedService first = await runs.OnlyAsync();
        cluster.MachineOf(first.Node).IsFrozen = true;
        await Poll.UntilAsync(() => runs.Active.Length == 2);

        // Another run has come and gone, and the term in which the paused node returns has none.
        _workers.Clear();
        int[] others = [.. cluster.Running.Where(node => node != first.Node)];
        await cluster.StopAsync(others);
        await Task.WhenAll(others.Select(node => cluster.StartAsync(node)));
        await DelayAsync(10);
        resumed.SetResult();
        Task write = await written.Task;
        cluster.MachineOf(first.Node).IsFrozen = false;

        await Assert.ThrowsAsync<ProposalFailedException>(() => write);
        Assert.Equal(1, await cluster.System(others[0]).GetRaftStream<Add, long>(Name).ProposeAsync(new Add(1)));

        async Task WriteLateAsync(RecordedService run)
        {
            await resumed.Task.WaitAsync(run.Token);
            written.TrySetResult(written.Task.IsCompleted ? Task.CompletedTask : run.Leader.Typed<Add>().ProposeAsync(new Add(100)));
        }
    }

    [Fact]
    public async Task Loop_that_a_replaced_run_has_left_behind_must_write_again_after_a_minute()
    {
        ConcurrentQueue<Task> writes = new();
        RecordedService.Runs runs = new() { Work = StartLoopAsync };
        _workers.UnionWith([1, 2, 3]);
        await using VirtualHosts cluster = await StartAsync(runs);
        RecordedService first = await runs.OnlyAsync();

        cluster.MachineOf(first.Node).IsPartitioned = true;
        await DelayAsync(10);
        cluster.MachineOf(first.Node).IsPartitioned = false;
        await Poll.UntilAsync(() => writes.Count == 1);
        await DelayAsync(70);

        Assert.Equal([TaskStatus.Faulted, TaskStatus.RanToCompletion], writes.Select(write => write.Status));

        Task StartLoopAsync(RecordedService run)
        {
            _ = WriteTwiceAsync(run);
            return Task.Delay(Timeout.Infinite, run.Token);
        }

        async Task WriteTwiceAsync(RecordedService run)
        {
            await Task.Delay(Timeout.Infinite, run.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await DelayAsync(20);
            writes.Enqueue(run.Leader.Typed<Add>().ProposeAsync(new Add(1)));
            await DelayAsync(60);
            writes.Enqueue(run.Leader.Typed<Add>().ProposeAsync(new Add(1)));
        }
    }

    [Fact]
    public async Task Worker_whose_state_machine_is_stuck_must_leave_the_service_to_another()
    {
        RecordedService.Runs runs = new();
        _workers.UnionWith([2, 3]);
        await using VirtualHosts cluster = await ReadyAsync(
            new(3, host => AddService(host, Name, runs), akka => akka.WithRaftStream<SlowOnNodeTwo>(Name))
            {
                Timeouts = HostCluster.ProductDefaults,
            });
        await LeadAsync(cluster, 3);
        await cluster.System(3).GetRaftStream<Add, long>(Name).ProposeAsync(new Add(1));

        await cluster.System(3).GetRaftStream(Name).TransferLeadershipAsync(new NodeId(1));
        await DelayAsync(20);

        Assert.Equal(3, Assert.Single(runs.Active).Node);
        await DelayAsync(20);
    }

    [Fact]
    public async Task Health_must_name_a_service_whose_only_node_is_gone()
    {
        RecordedService.Runs runs = new();
        _workers.Add(3);
        await using VirtualHosts cluster = await StartAsync(runs);
        await LeadAsync(cluster, 3);

        await cluster.StopAsync(3);
        await DelayAsync(20);
        Assert.Contains("RecordedService runs on no node: node 3 has it", await ProblemsAsync(cluster), StringComparison.Ordinal);

        await cluster.StartAsync(3);
        await DelayAsync(20);
        Assert.Equal(3, Assert.Single(runs.Active).Node);
        Assert.Equal("", await ProblemsAsync(cluster));
    }

    [Fact]
    public async Task Health_must_name_a_service_whose_stream_is_misspelt()
    {
        await using VirtualHosts cluster = await StartAsync(new(), host => host.Services.AddRaftLeaderService<Exporter>("countr"));

        Assert.Contains("no stream or catalog named 'countr'", await ProblemsAsync(cluster), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reader_must_repeat_nothing_in_a_planned_move()
    {
        ConcurrentQueue<long> read = new();
        await using VirtualHosts cluster =
            await StartCatalogAsync(new(), host => host.Services.AddSingleton(read).AddRaftReader<SlowReader>("accounts", "outbox"));
        CatalogStream<Deposit> account = await cluster.Catalog(1).CreateAsync("a", [new NodeId(1), new NodeId(2), new NodeId(3)]);
        await Task.WhenAll(Enumerable.Range(1, 10).Select(amount => account.Local!.ProposeAsync(new Deposit(amount))));
        await Poll.UntilAsync(() => read.Count == 3);

        Assert.IsType<LeadershipTransferred>(await account.Local!.Stream.TransferLeadershipAsync());
        await DelayAsync(10);

        Assert.Equal(Enumerable.Range(1, 10).Select(amount => (long)amount), read);
    }

    [Fact]
    public async Task Service_of_a_tenant_must_finish_before_a_drain_removes_its_replica()
    {
        int running = 0;
        int overlaps = 0;
        ConcurrentQueue<Task> lastWrites = new();
        RecordedService.Runs runs = new() { Work = FinishSlowlyAsync };
        _workers.UnionWith([1, 2, 3, 4]);
        await using VirtualHosts cluster = await StartCatalogAsync(runs);
        await cluster.Catalog(1).CreateAsync("a");
        await DelayAsync(10);
        int drained = (await runs.OnlyAsync()).Node;

        (int code, string output) = await cluster.ToolAsync($"nodes drain --id {drained}");
        await DelayAsync(20);

        Assert.True(code == 0, output);
        Assert.NotEqual(drained, Assert.Single(runs.Active).Node);
        Assert.Equal(0, overlaps);
        Assert.Equal(runs.All.Count - 1, lastWrites.Count(write => write.IsCompletedSuccessfully));

        async Task FinishSlowlyAsync(RecordedService run)
        {
            overlaps += running++;
            await Task.Delay(Timeout.Infinite, run.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await DelayAsync(4);
            Task write = run.Leader.Typed<Deposit>().ProposeAsync(new Deposit(1));
            lastWrites.Enqueue(write);
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            running--;
        }
    }

    [Fact]
    public async Task Health_must_name_a_tenant_that_has_no_replica_on_a_node_with_its_service()
    {
        RecordedService.Runs runs = new();
        _workers.Add(4);
        await using VirtualHosts cluster = await StartCatalogAsync(runs);
        await cluster.Catalog(1).CreateAsync("near", [new NodeId(1), new NodeId(2), new NodeId(4)]);
        await cluster.Catalog(1).CreateAsync("far", [new NodeId(1), new NodeId(2), new NodeId(3)]);

        await DelayAsync(15);

        Assert.Equal("near", Assert.Single(runs.Active).Leader.Name);
        Assert.Contains("runs on no node for 1 streams, such as 'far'", await ProblemsAsync(cluster), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deletion_must_wait_for_a_reader_that_only_a_follower_has()
    {
        ConcurrentQueue<long> read = new();
        await using VirtualHosts cluster = await StartCatalogAsync(
            new(), host => _ = NodeOf(host) == 3 ? host.Services.AddSingleton(read).AddRaftReader<SlowReader>("accounts", "outbox") : null);
        CatalogStream<Deposit> account = await cluster.Catalog(1).CreateAsync("a", [new NodeId(1), new NodeId(2), new NodeId(3)]);
        await Task.WhenAll(Enumerable.Range(1, 10).Select(amount => account.ProposeAsync(new Deposit(amount))));
        Assert.NotEqual(3u, (await account.Local!.Stream.GetStatusAsync()).Leader.Value);

        await cluster.Catalog(4).DeleteAsync("a");

        Assert.Equal(10, read.Count);
    }

    [Fact]
    public async Task Service_that_deletes_its_own_tenant_must_still_write_to_others()
    {
        TaskCompletionSource<Func<Task>> work = new();
        RecordedService.Runs runs = new() { Work = async run => await (run.Leader.Name == "a" ? (await work.Task)() : Task.CompletedTask) };
        _workers.Add(1);
        await using VirtualHosts cluster = await StartCatalogAsync(runs);
        await cluster.Catalog(1).CreateAsync("a", [new NodeId(1), new NodeId(2), new NodeId(3)]);
        CatalogStream<Deposit> audit = await cluster.Catalog(1).CreateAsync("audit");

        work.SetResult(async () =>
        {
            await cluster.Catalog(1).DeleteAsync("a");
            await audit.ProposeAsync(new Deposit(1));
        });

        await Poll.UntilAsync(() => audit.QueryAsync(new Balance()), balance => balance == 1);
    }

    private static Task DelayAsync(int seconds) => Task.Delay(TimeSpan.FromSeconds(seconds));

    private static int Next(int node) => (node % 3) + 1;

    private static int NodeOf(IHostApplicationBuilder host) => host.Configuration.GetValue<int>("Raft:NodeId");

    private static async Task<int> LeaderAsync(VirtualHosts cluster) =>
        (int)(await Elections.LeaderAsync([.. cluster.Running.Select(node => cluster.System(node).GetRaftStream(Name))])).NodeId.Value;

    private static async Task LeadAsync(VirtualHosts cluster, uint node)
    {
        await cluster.System(await LeaderAsync(cluster)).GetRaftStream(Name).TransferLeadershipAsync(new NodeId(node));
        await DelayAsync(5);
        Assert.Equal((int)node, await LeaderAsync(cluster));
    }

    private static async Task RestartAsync(VirtualHosts cluster, int node)
    {
        await cluster.StopAsync(node);
        await cluster.StartAsync(node);
    }

    private static async Task<string> ProblemsAsync(VirtualHosts cluster) => string.Concat(
        from report in await Task.WhenAll(cluster.Running.Select(node => cluster.ReadinessAsync(node)))
        from entry in report.Entries.Values
        where entry.Status != HealthStatus.Healthy
        select entry.Description);

    private static async Task<VirtualHosts> ReadyAsync(VirtualHosts cluster)
    {
        await cluster.StartAllAsync();
        await DelayAsync(10);
        return cluster;
    }

    private Task<VirtualHosts> StartAsync(RecordedService.Runs runs, Action<IHostApplicationBuilder>? more = null) => ReadyAsync(new(
        3,
        host =>
        {
            AddService(host, Name, runs);
            more?.Invoke(host);
        },
        akka => akka.WithRaftStream<Counter>(Name))
    {
        Timeouts = HostCluster.ProductDefaults,
    });

    private Task<VirtualHosts> StartCatalogAsync(RecordedService.Runs runs, Action<IHostApplicationBuilder>? more = null) => ReadyAsync(new(
        4,
        host =>
        {
            host.Services.AddRaftCatalog<Account, Deposit>("accounts");
            AddService(host, "accounts", runs);
            more?.Invoke(host);
        })
    {
        Timeouts = HostCluster.ProductDefaults,
    });

    private void AddService(IHostApplicationBuilder host, string stream, RecordedService.Runs runs)
    {
        host.Services.AddHealthChecks();
        if (_workers.Contains(NodeOf(host)))
        {
            host.Services.AddSingleton(runs).AddRaftLeaderService<RecordedService>(stream);
        }
    }

    public sealed class SlowOnNodeTwo(IConfiguration configuration) : IStateMachine<Add, long>
    {
        public long Apply(Add command)
        {
            Thread.Sleep(TimeSpan.FromSeconds(configuration.GetValue<int>("Raft:NodeId") == 2 ? 30 : 0));
            return command.Amount;
        }
    }

    private sealed class SlowReader(ConcurrentQueue<long> read) : IRaftReader<Deposit>
    {
        public Task ReadAsync(AppliedCommand<Deposit> applied, LeaderContext leader, CancellationToken cancellationToken)
        {
            read.Enqueue(applied.Command.Amount);
            return Task.Delay(300, CancellationToken.None);
        }
    }
}
