using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Migrations;

/// <summary>Deployments whose <c>OnVersionRaised</c> takes long after it has changed the state.</summary>
[Collection(VirtualTime.Name)]
public sealed class SlowMigrationSpec
{
    [Theory]
    [InlineData(DiskUsers.Name)]
    [InlineData(MemoryUsers.Name)]
    public async Task Reads_must_go_on_and_writes_be_refused_for_a_minute_also_when_the_leader_changes(string slow)
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        await cluster.WriteAsync(slow, new Greet("a"));
        Release next = new(2) { Slow = slow };
        await cluster.DeployAsync(next);
        await cluster.DegradedAsync($"stream {slow}: the migration to version 2 has been running for");

        for (int round = 0; round < 4; round++)
        {
            Task<ProposalFailedException[]> writes = Task.WhenAll(cluster.Hosts.Running.Select(node =>
                Assert.ThrowsAsync<ProposalFailedException>(async () => await cluster.Users(node, slow).ProposeAsync(new AddUser("c")))));
            foreach (int node in cluster.Hosts.Running)
            {
                Assert.Equal("a b", await cluster.Users(node, slow).QueryAsync(new UserNames()));
                Assert.Equal([new Greeted("a")], await FirstEventsAsync(cluster.Users(node, slow)));
                Assert.Equal(HealthStatus.Degraded, (await cluster.HealthAsync(node)).Status);
            }

            Assert.All(await writes, refusal => Assert.Contains("migrating", Assert.IsType<Overloaded>(refusal.Answer).Reason));
            await TransferAsync(cluster, slow);
            await UserCluster.PassAsync(6);
        }

        StreamStatus status = await cluster.Member(1, slow).GetStatusAsync();
        Assert.Matches($@"stream {slow} has been migrating for \d+ s", status.FinalizationWaitsFor);
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A B");
        await cluster.MustHaveAsync(MemoryUsers.Name, 2, "A B");
        Assert.Equal(3, next.Runs.Count(stream => stream == slow));
        Assert.False(cluster.Hosts.HasLogged("has not returned"));
        await cluster.WriteAsync(slow, new AddUser("c"));
        await cluster.Hosts.ReadyAsync();
    }

    [Fact]
    public async Task Migration_must_end_although_the_entries_of_new_leaders_have_filled_the_apply_window()
    {
        await using UserCluster cluster = await UserCluster.StartAsync(3, "Automatic", null, akka =>
            akka.WithRaftStream<MemoryUsers>(MemoryUsers.Name, options => options.Settings = "apply-window-entries = 1"));
        await cluster.WriteAsync(MemoryUsers.Name, new AddUser("a"));
        await cluster.DeployAsync(new Release(2) { Slow = MemoryUsers.Name, Duration = TimeSpan.FromSeconds(10) });
        await cluster.DegradedAsync("has been running for");

        await TransferAsync(cluster, MemoryUsers.Name);

        await cluster.MustHaveAsync(MemoryUsers.Name, 2, "A");
    }

    [Theory]
    [InlineData("Automatic")]
    [InlineData("Manual")]
    public async Task Commands_that_begin_to_throw_during_a_migration_must_hold_the_finalization(string finalize)
    {
        await using UserCluster cluster = await UserCluster.StartAsync(
            3, finalize, null, akka => akka.WithRaftStream<DiskUsers>(DiskUsers.Name).WithRaftStream<MemoryUsers>(MemoryUsers.Name));
        await cluster.WriteAsync(DiskUsers.Name, new AddUser("a"));
        await cluster.DeployAsync(new Release(2) { InMemory = 1, Slow = DiskUsers.Name, Duration = TimeSpan.FromSeconds(10) });
        await FinalizeAsync();
        await cluster.DegradedAsync("has been running for 6 s");

        await Assert.ThrowsAnyAsync<RaftActorsException>(() => cluster.Users(1, MemoryUsers.Name).ProposeAsync(new AddUser("")));

        await UserCluster.PassAsync(10);
        StreamStatus held = await cluster.Member(1, DiskUsers.Name).GetStatusAsync();
        Assert.Equal((1, true), (held.EffectiveVersion, held.IsRollbackPossible));
        Assert.Contains("commands of stream memory throw", held.FinalizationWaitsFor, StringComparison.Ordinal);

        // The operator's word outlasts the request, and the leader that has heard it.
        await cluster.WriteAsync(MemoryUsers.Name, new AddUser("a"));
        await FinalizeAsync();
        await cluster.DegradedAsync("has been running for 6 s");
        await TransferAsync(cluster, DiskUsers.Name);
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A");

        Task FinalizeAsync() => finalize == "Manual"
            ? RaftStreams.Get(cluster.Hosts.System(1)).FinalizeDeploymentAsync(TimeSpan.FromSeconds(3))
            : Task.CompletedTask;
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Random_numbers_of_a_migration_must_be_those_of_a_replay_although_the_leader_has_changed()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        Release next = new(2) { Slow = DiskUsers.Name, Duration = TimeSpan.FromSeconds(4), IsRandom = true };
        await cluster.DeployAsync(next);
        await cluster.DegradedAsync("stream disk: the migration to version 2 has been running for");
        await TransferAsync(cluster, DiskUsers.Name);
        await Poll.UntilAsync(() => cluster.Member(1, DiskUsers.Name).GetStatusAsync(), status => status.EffectiveVersion == 2);
        string names = await cluster.Users(1, DiskUsers.Name).QueryAsync(new UserNames());

        string states = cluster.Hosts.MachineOf(3).Disk.States!;
        await cluster.Hosts.StopAsync(3);
        Directory.Delete(states, recursive: true);
        await cluster.Hosts.StartAsync(3);

        await cluster.MustHaveAsync(DiskUsers.Name, 2, names);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Migration_must_be_undone_when_a_node_stops_and_run_again_when_it_is_back()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        await cluster.DeployAsync(new Release(2) { Slow = DiskUsers.Name, Duration = TimeSpan.FromSeconds(15) });
        await cluster.DegradedAsync("stream disk: the migration to version 2 has been running for");

        int leader = (int)(await cluster.Member(1, DiskUsers.Name).GetStatusAsync()).Leader.Value;
        await cluster.Hosts.StopAsync(leader);
        await cluster.MustHaveAsync(DiskUsers.Name, 1, "a b");
        await cluster.WriteAsync(DiskUsers.Name, new AddUser("c"));
        await cluster.MustHaveAsync(DiskUsers.Name, 1, "a b c");

        await cluster.Hosts.StartAsync(leader);
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A B C");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Migration_that_hangs_must_be_rolled_back_node_by_node()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync();
        await cluster.DeployAsync(new Release(2) { Slow = DiskUsers.Name, Duration = TimeSpan.FromMinutes(3) });
        await cluster.DegradedAsync("has been running for 20 s");

        await cluster.DeployAsync(new Release(1));

        await cluster.WriteAsync(DiskUsers.Name, new AddUser("c"));
        await cluster.MustHaveAsync(DiskUsers.Name, 1, "a b c");
        await cluster.MustHaveAsync(MemoryUsers.Name, 1, "a b");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Finalization_must_outlast_the_operator_who_has_asked_for_it_and_expire_no_session()
    {
        await using UserCluster cluster = await UserCluster.OfStreamsAsync("Manual");
        await cluster.DeployAsync(new Release(2) { Slow = DiskUsers.Name, Duration = TimeSpan.FromSeconds(80) });
        await using var session = await cluster.Users(1, DiskUsers.Name).OpenSessionAsync();

        (int code, string output) = await cluster.Hosts.ToolAsync("finalize");

        Assert.NotEqual(0, code);
        Assert.Contains("has begun, but is not complete: stream disk has been migrating for", output, StringComparison.Ordinal);
        await cluster.MustHaveAsync(DiskUsers.Name, 2, "A B");
        await cluster.MustHaveAsync(MemoryUsers.Name, 2, "A B");
        Assert.True(await session.ProposeAsync(new AddUser("c")));
    }

    private static async Task<IRaftEvent[]> FirstEventsAsync(RaftStream<IUserCommand> users)
    {
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(1));
        return [.. (await users.SubscribeAsync(LogIndex.Zero, late.Token).FirstAsync(applied => applied.Command is Greet)).Events];
    }

    private static async Task TransferAsync(UserCluster cluster, string stream)
    {
        StreamStatus before = await cluster.Member(1, stream).GetStatusAsync();
        await cluster.Member((int)before.Leader.Value, stream).TransferLeadershipAsync(new NodeId((before.Leader.Value % 3) + 1));
        Assert.True((await cluster.Member(1, stream).GetStatusAsync()).Term > before.Term);
    }
}
