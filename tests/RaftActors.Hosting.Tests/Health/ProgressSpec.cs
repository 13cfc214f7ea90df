using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Tests.Shared;
using static Microsoft.Extensions.Diagnostics.HealthChecks.HealthStatus;
using static RaftActors.Hosting.Tests.Health.ProgressCluster;
using static RaftActors.Determinism.EventLoop;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The section "Progress" of docs/reference/health.md.</summary>
[Collection(VirtualTime.Name)]
public sealed class ProgressSpec
{
    [Fact]
    public async Task Hung_command_must_be_named_everywhere_and_leave_the_nodes_live()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(3);
        cluster.Obstacles.Hang("swamp");
        _ = cluster[1].ProposeAsync(new Walk("swamp"));
        await DelayAsync(11);
        await cluster.ExpectAllAsync(Unhealthy, "Walk) has not returned");

        string nodes = string.Join(',', cluster.Hosts.Running.Select(cluster.Hosts.Address));
        (_, string output) = await cluster.Hosts.RunToolAsync("status", "--json", "--nodes", nodes, "--system", HostCluster.SystemName);
        MemberReport[] reports = MemberReport.ReadAll(output.Split('\n'));
        Assert.Equal(3, reports.Count(r => r is { Health: "stalled", Ready: false }));
        Assert.Equal(Condition.Unavailable, new DashboardStream(reports[0], reports, _ => null).Condition);

        await DelayAsync(25);
        await cluster.ExpectAllAsync(Unhealthy, "raftactors skip");
        await cluster.RecoverAsync();
    }

    [Fact]
    public async Task Hung_query_must_ask_for_a_restart_of_its_node_alone()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(3);
        int follower = (cluster.Leader % 3) + 1;
        cluster.Obstacles.Hang("fog");
        _ = cluster[follower].QueryAsync(new Look("fog"));
        await DelayAsync(10.1);
        await cluster.ExpectAsync(follower, Unhealthy, "Look) has not returned");
        await DelayAsync(21);
        await cluster.ExpectAsync(follower, Unhealthy, "Look) has not returned", live: Unhealthy);
        await cluster.ExpectAsync(cluster.Leader, Healthy);
        await cluster.RecoverAsync();
    }

    [Fact]
    public async Task Member_that_creeps_forward_must_not_flap()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1);
        cluster.Obstacles.Hang("swamp");
        await RepeatAsync(13, () => cluster[1].ProposeAsync(new Walk("swamp")));
        for (int second = 0; second < 24; second++)
        {
            if (second % 12 == 0)
            {
                cluster.Obstacles.Clear();
                cluster.Obstacles.Hang("swamp");
            }

            await DelayAsync(1);
            await cluster.ExpectAsync(1, Unhealthy);
        }

        await cluster.RecoverAsync();
    }

    // No code of the health checks knows about paused replication.
    [Fact]
    public async Task Unknown_cause_must_show_for_as_long_as_it_lasts_even_without_traffic()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(3);
        (int leader, int follower) = (cluster.Leader, (cluster.Leader % 3) + 1);
        Task paused = RepeatAsync(50, () => PauseAsync(follower));
        await cluster[leader].ProposeAsync(new Walk());
        await RepeatAsync(11, () => cluster[follower].QueryAsync(new Look()));
        await cluster.ExpectAsync(follower, Unhealthy, "no read has succeeded");
        await DelayAsync(24);
        await cluster.ExpectAsync(follower, Unhealthy, "no read has succeeded");
        await cluster.ExpectAsync(leader, Healthy);

        _ = RepeatAsync(15, () => PauseAsync((follower % 3) + 1));
        await RepeatAsync(11, () => cluster[leader].ProposeAsync(new Walk()));
        await cluster.ExpectAsync(leader, Degraded, "been committed");
        await paused;
        await cluster.RecoverAsync(22);

        Task PauseAsync(int node) => cluster[leader].Stream.PauseReplicationAsync(new NodeId((uint)node), TimeSpan.FromSeconds(2));
    }

    [Fact]
    public async Task Calls_that_fail_while_the_member_makes_progress_must_degrade_it()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1);
        RaftStream stream = cluster[1].Stream;

        // As if a defect had leaked every slot for open requests.
        PendingSnapshot[] leaked = [.. Enumerable.Range(0, stream.Link.Settings.MaxOpenRequests).Select(_ => new PendingSnapshot())];
        Array.ForEach(leaked, request => stream.Link.Gate.TryCount(request));
        await RepeatAsync(9, () => cluster[1].QueryAsync(new Look()));
        await cluster.ExpectAsync(1, Healthy);
        await RepeatAsync(2, () => cluster[1].QueryAsync(new Look()));
        await cluster.ExpectAsync(1, Degraded, "reads have only failed");
        await RepeatAsync(11, () => cluster[1].ProposeAsync(new Walk()));
        await cluster.ExpectAsync(1, Degraded, "writes have only failed");
        Array.ForEach(leaked, request => request.TimeOut());
        await cluster.RecoverAsync(21);
    }

    [Fact]
    public async Task Actor_that_does_not_answer_must_fail_liveness_and_hang_nobody()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1);
        IInternalActorRef node = (IInternalActorRef)cluster[1].Stream.Link.Gate.Node!;

        // A quiesced stream is rightly silent, and one late answer is no fault.
        await DelayAsync(30);
        node.Suspend();
        await cluster.ExpectAsync(1, Healthy);
        await DelayAsync(10);
        await cluster.ExpectAsync(1, Unhealthy, "has not answered", live: Unhealthy);
        Assert.Equal(StreamHealth.Failed, (await cluster[1].Stream.GetStatusAsync()).Health);
        node.Resume();
        await cluster.RecoverAsync(1);
    }

    [Fact]
    public async Task Mistakes_of_callers_must_not_count()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1, AddCatalog);
        CatalogStream<Walk> tenant = await Catalog(cluster, 1).CreateAsync("a");
        cluster.Obstacles.Break("bridge");
        byte[] huge = new byte[cluster[1].Stream.Link.Settings.MaxEntrySize + 1];
        Func<Task>[] mistakes =
        [
            () => Task.WhenAll(cluster[1].ProposeAsync(new Walk("closed")), tenant.ProposeAsync(new Walk("closed"))),
            () => Task.WhenAll(cluster[1].QueryAsync(new Look("bridge")), tenant.QueryAsync(new Look("bridge"))),
            () => Task.WhenAll(cluster[1].Stream.ProposeAsync(huge), Catalog(cluster, 1).FindAsync("unknown")),
            () => Task.WhenAll(cluster[1].ProposeAsync(new Walk("bridge")), tenant.ProposeAsync(new Walk("bridge"))),
            CancelAsync,
        ];
        foreach (Func<Task> mistake in mistakes)
        {
            await RepeatAsync(13, mistake);
            await cluster.ExpectAsync(1, Healthy);
        }

        Task CancelAsync()
        {
            using CancellationTokenSource gone = new();
            Task calls = Task.WhenAll(
                cluster[1].ProposeAsync(new Walk(), cancellationToken: gone.Token),
                cluster[1].QueryAsync(new Look(), cancellationToken: gone.Token),
                tenant.QueryAsync(new Look(), cancellationToken: gone.Token));
            gone.Cancel();
            return calls;
        }
    }

    [Fact]
    public async Task Hung_tenant_must_only_degrade_its_nodes_and_those_that_call_it()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(4, AddCatalog);
        CatalogStream<Walk> created = await Catalog(cluster, 1).CreateAsync("a");
        int without = cluster.Hosts.Running.Single(node => !created.Nodes.Contains(new NodeId((uint)node)));
        CatalogStream<Walk> tenant = (await Catalog(cluster, without).FindAsync("a"))!;
        await tenant.ProposeAsync(new Walk());
        await DelayAsync(2);
        cluster.Obstacles.Hang("swamp");
        await RepeatAsync(11, () => tenant.ProposeAsync(new Walk("swamp")));
        await cluster.ExpectAllAsync(Degraded, "tenants/a");
        await DelayAsync(32);
        await cluster.ExpectAllAsync(Degraded, "tenants/a");
        await cluster.RecoverAsync(10);
    }

    [Fact]
    public async Task Tenant_that_cannot_open_its_state_must_only_degrade_its_node_and_start_later()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1, s => s.AddRaftCatalog<Course.OnDisk, Walk>("tenants"));
        cluster.Obstacles.Break("folder");
        TimeoutException late = await Assert.ThrowsAsync<TimeoutException>(() => Catalog(cluster, 1).CreateAsync("a"));
        Assert.Contains("the nodes of the stream have not finished", late.Message, StringComparison.Ordinal);
        await cluster.ExpectAsync(1, Degraded, "Access to the path is denied");
        await cluster.RecoverAsync(25);
        Assert.True(await (await Catalog(cluster, 1).GetAsync("a")).ProposeAsync(new Walk()));
    }

    [Fact]
    public async Task Tenant_that_hangs_in_its_start_must_only_degrade_its_node()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1, AddCatalog);
        CatalogStream<Walk> tenant = await Catalog(cluster, 1).CreateAsync("a");
        await tenant.ProposeAsync(new Walk());
        Assert.IsType<SnapshotCompleted>(await tenant.Local!.Stream.TakeSnapshotAsync());
        await cluster.Hosts.StopAsync(1);

        cluster.Obstacles.Hang("load");
        await cluster.Hosts.StartAsync(1);
        await DelayAsync(35);

        await cluster.ExpectAsync(1, Degraded, "loading a snapshot");
        Assert.True(await (await Catalog(cluster, 1).CreateAsync("b")).ProposeAsync(new Walk()));
        await cluster.RecoverAsync(25);
    }

    [Fact]
    public async Task Query_that_hangs_a_tenant_must_leave_the_node_live()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1, AddCatalog);
        cluster.Obstacles.Hang("fog");
        _ = (await Catalog(cluster, 1).CreateAsync("a")).QueryAsync(new Look("fog"));
        await DelayAsync(35);
        await cluster.ExpectAsync(1, Degraded, "Look) has not returned");
    }

    [Fact]
    public async Task Host_with_only_a_client_must_be_degraded_while_its_calls_fail()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(1);
        int web = cluster.Hosts.NewOutsider();
        IServiceProvider services = await cluster.Hosts.StartHostAsync(
            web,
            host => host.Services.AddHealthChecks(),
            (akka, _) => akka.WithRemoting(cluster.Hosts.HostName, 0)
                .WithRaftClient<Add>("unused", client => client.Members = [cluster.Hosts.Address(1)])
                .WithRaftClient<Walk>(Name, client => client.Members = [cluster.Hosts.Address(1)]));
        IActorRef client = services.GetRequiredService<IRequiredActor<Walk>>().ActorRef;
        await client.ProposeAsync(new Walk());
        await cluster.ExpectAsync(web, Healthy);
        await cluster.Hosts.StopAsync(1);
        await RepeatAsync(12, () => client.ProposeAsync(new Walk()));
        await cluster.ExpectAsync(web, Degraded, "raft-client-course");
        await DelayAsync(30);
        await cluster.ExpectAsync(web, Degraded, "no read has succeeded");
        await cluster.Hosts.StartAsync(1);
        await Poll.UntilAsync(async () => (await cluster.CheckAsync(web, "ready")).Status == Healthy);
    }

    [Fact]
    public async Task State_folder_that_stalls_refuses_copies_or_is_full_must_show()
    {
        await using ProgressCluster cluster = await StartAsync<Course.OnDisk>(1);
        cluster.Obstacles.Hang("commit");
        await RepeatAsync(11, () => cluster[1].ProposeAsync(new Walk()));
        await cluster.ExpectAsync(1, Unhealthy, "the state store has not returned");
        await cluster.RecoverAsync();

        cluster.Obstacles.Hang("sync");
        await RepeatAsync(11, () => cluster[1].Stream.TakeSnapshotAsync());
        await cluster.ExpectAsync(1, Degraded, "has not become durable");
        await cluster.RecoverAsync();

        cluster.Obstacles.Break("copy");
        PendingSnapshot copy = new() { ContentAfter = LogIndex.Zero };
        Assert.IsType<SnapshotFailed>(await cluster[1].Stream.AskAsync(copy, Poll.Limit, default));
        await DelayAsync(50);
        await cluster.ExpectAsync(1, Degraded, "the copy is broken");
        await cluster.RecoverAsync(40);

        cluster[1].Stream.Link.Resources.Watch(new Volume("state", "disk", null, _ => new(100 << 20, 10L << 30)));
        await cluster.ExpectAsync(1, Degraded, "the disk is full");
    }

    [Fact]
    public async Task Snapshots_readers_and_leader_services_that_get_nowhere_must_degrade_the_node()
    {
        await using ProgressCluster cluster = await StartAsync<Course.InMemory>(
            1, services => services.AddRaftReader<Course.Reader>(Name, "outbox").AddRaftLeaderService<Course.Service>(Name));
        await ShowAsync(cluster.Obstacles.Hang, "reader", () => cluster[1].ProposeAsync(new Walk()), "reader outbox has handled nothing");
        await ShowAsync(cluster.Obstacles.Break, "reader", () => cluster[1].ProposeAsync(new Walk()), "the reader is broken");
        await ShowAsync(cluster.Obstacles.Break, "service", () => Task.CompletedTask, "the service is broken");
        await ShowAsync(cluster.Obstacles.Hang, "service", () => cluster[1].Stream.StepDownAsync(), "ignores its cancellation");
        await ShowAsync(cluster.Obstacles.Break, "snapshot", () => cluster[1].Stream.TakeSnapshotAsync(), "the snapshot is broken");

        async Task ShowAsync(Action<string> obstruct, string place, Func<Task> trigger, string reason)
        {
            obstruct(place);
            await DelayAsync(1);
            await trigger();
            await DelayAsync(17);
            await cluster.ExpectAsync(1, Degraded, reason);
            await cluster.RecoverAsync(35);
        }
    }

    private static void AddCatalog(IServiceCollection services) => services.AddRaftCatalog<Course.InMemory, Walk>("tenants");

    private static RaftCatalog<Walk> Catalog(ProgressCluster cluster, int node) =>
        cluster.Hosts[node].GetRequiredService<RaftCatalog<Walk>>();
}
