using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using RaftActors.Coordination.Table;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Coordination.Tests.Guarded;

/// <summary>Singletons and shards that are different to Akka, but whose leases it gives one name.</summary>
public sealed class NamesakesSpec : IAsyncLifetime
{
    private readonly HostCluster _cluster = new(1) { Name = "namesakes" };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Roles_must_share_a_lease_while_a_rollback_is_possible_and_each_get_their_own_without_a_restart_afterwards()
    {
        GuardedActors actors = new(_cluster, leaseTimeout: "00:00:20");
        HostedNode voter = await StartVoterOfVersion0Async();
        await StartRoleAsync("east");
        Dictionary<string, long> east = await actors.UntilRunningAsync("east singleton", "east entity");
        await StartRoleAsync("west");

        await voter.StopAsync();
        voter = await HostedNode.StartVoterAsync(_cluster, "Raft:Finalize=Manual");
        await Poll.UntilAsync(() => voter.Locks.TryAcquireAsync("written by the new build"), held => held is not null);
        await _cluster.LoggedAsync("Acquire lease result False");
        await voter.StopAsync();
        voter = await StartVoterOfVersion0Async();
        await Poll.UntilAsync(() => voter.System.GetRaftStream("raft-locks").GetStatusAsync(), status => status.IsReady);
        Assert.Equal(east, actors.Running);

        await voter.StopAsync();
        voter = await HostedNode.StartVoterAsync(_cluster);
        Dictionary<string, long> all = await actors.UntilRunningAsync("east singleton", "east entity", "west singleton", "west entity");
        Assert.All(east, actor => Assert.Equal(actor.Value, all[actor.Key]));

        Assert.False(_cluster.HasLogged("cannot be read from its Props"));

        // A node of 0.3.0 asks for the whole name.
        Assert.False(await voter.Lease("namesakes-singleton-akka://namesakes/user/report").Acquire());
        Assert.False(await voter.Lease("namesakes-shard-orders-1").Acquire());

        Task StartRoleAsync(string role) => actors.StartAsync(role, akka => actors.AddShard(
            akka.WithSingleton<NamesakesSpec>("report", actors.Actor($"{role} singleton"), new ClusterSingletonOptions { Role = role }),
            $"{role} entity",
            "orders",
            "1",
            role));
    }

    [Fact]
    public async Task Singleton_whose_role_cannot_be_read_must_get_its_lease_and_a_warning()
    {
        HostedNode voter = await HostedNode.StartVoterAsync(_cluster);
        Func<Task<bool>> acquire = () => voter.Lease("namesakes-singleton-akka://namesakes/user/report").Acquire();

        IActorRef manager = voter.System.ActorOf(Props.Create(() => new ManagerWithoutSettings(acquire)), "report");

        Assert.True(await await manager.Ask<Task<bool>>("acquire", Poll.Limit));
        await _cluster.WarnedAsync("cannot be read from its Props");
    }

    [Fact]
    public async Task Shards_whose_type_and_id_join_to_one_name_must_hold_and_release_their_leases_separately()
    {
        GuardedActors actors = new(_cluster, leaseTimeout: "00:10:00");
        await HostedNode.StartVoterAsync(_cluster);
        HostedNode node = await actors.StartAsync("web", akka =>
        {
            actors.AddShard(akka, "tenant", "tenant", "eu-1");
            actors.AddShard(akka, "tenant-eu", "tenant-eu", "1");
        });
        Dictionary<string, long> before = await actors.UntilRunningAsync("tenant", "tenant-eu");

        foreach ((string stopped, string shard) in (IEnumerable<(string, string)>)[("tenant", "eu-1"), ("tenant-eu", "1")])
        {
            Dictionary<string, long> earlier = actors.Running;
            node.System.Stop(await node.System.ActorSelection($"/system/sharding/{stopped}/{shard}").ResolveOne(Poll.Limit));
            await Poll.UntilAsync(() => actors.Running.GetValueOrDefault(stopped) > before[stopped]);

            (string other, string otherShard) = stopped == "tenant" ? ("tenant-eu", "1") : ("tenant", "eu-1");
            IActorRef entity = await node.System.ActorSelection($"/system/sharding/{other}/{otherShard}/entity").ResolveOne(Poll.Limit);
            Assert.Equal(earlier[other], node.Locks.GetFencingToken(entity));
        }
    }

    private Task<HostedNode> StartVoterOfVersion0Async() => HostedNode.StartAsync(
        _cluster,
        1,
        (akka, configuration) => akka.WithRaft(configuration.GetSection("Raft")).WithRaftStream<Version0>(LockStateMachine.StreamName),
        "Raft:NodeId=1",
        $"Raft:DataPath={_cluster.DataOf(1)}",
        $"Raft:Nodes:1={_cluster.Address(1)}");

    private sealed class ManagerWithoutSettings(Func<Task<bool>> acquire) : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(acquire());
    }

    /// <summary>The lock stream as release 0.3.0 declares it. <see cref="LockTableSpec"/> compares the bytes with that release's.</summary>
    private sealed class Version0(ActorSystem system) : IStateMachine<byte[], byte[]>, IStreamedSnapshots
    {
        private readonly LockStateMachine _machine = new(system);

        public byte[] Apply(byte[] command) => throw new NotSupportedException();

        public byte[] Apply(byte[] command, EntryId id) => _machine.Apply(command, id, version: 0);

        public Task SaveSnapshotAsync(Stream destination, CancellationToken token) => _machine.SaveSnapshotAsync(destination, token);

        public Task LoadSnapshotAsync(Stream source, CancellationToken token) => _machine.LoadSnapshotAsync(source, token);
    }
}
