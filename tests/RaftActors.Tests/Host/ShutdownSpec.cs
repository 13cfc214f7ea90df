using Akka.Actor;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.TestKit;
using RaftActors.Tests.Operations.Backup;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host;

/// <summary>A member that stops costs no request without a session its result, on any member.</summary>
[Trait("Tier", "Quick")]
public sealed class ShutdownSpec
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(5);

    [Theory]
    [InlineData(0.5, 0)]
    [InlineData(20, 0)]
    [InlineData(0.5, 400)]
    public void Requests_on_followers_must_succeed_while_their_leader_stops(double latencyMs, int leadersDiskMs)
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode[] followers = [.. cluster.Nodes.Where(n => n != leader)];
        TimeSpan latency = TimeSpan.FromMilliseconds(latencyMs);
        cluster.Local.SetNetwork(new LocalNetworkOptions { MinDelay = latency, MaxDelay = latency });
        if (leadersDiskMs > 0)
        {
            // With one fast disk, the successor has the whole log long before it is committed.
            cluster.Local.DelayJournal(leader.Id, TimeSpan.FromMilliseconds(leadersDiskMs));
            cluster.Local.DelayJournal(followers[1].Id, TimeSpan.FromMilliseconds(leadersDiskMs));
        }

        Load load = new(cluster, followers);
        load.Run(TimeSpan.FromMilliseconds(300));
        cluster.Local.BeginStop(leader.Id);
        load.Run(TimeSpan.FromSeconds(1));

        load.AssertAllSucceeded();
    }

    [Fact]
    public void Follower_that_hears_late_of_the_new_leader_must_lose_no_proposal_to_the_old_one()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode[] followers = [.. cluster.Nodes.Where(n => n != leader)];
        Load load = new(cluster, followers);
        load.Run(TimeSpan.FromMilliseconds(100));
        cluster.Filter((from, to, _) => from == leader.Id || to == leader.Id);

        cluster.Local.BeginStop(leader.Id);
        load.Run(TimeSpan.FromMilliseconds(600));
        Assert.DoesNotContain(leader.Id, cluster.Local.Running);
        cluster.Heal();

        load.AssertAllSucceeded();
    }

    [Fact]
    public void Stop_must_wait_only_an_election_timeout_for_a_follower_that_falls_silent()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        cluster.Converged();
        cluster.Filter((from, _, frame) => from != leader.Id || !Is(frame, PeerFrameType.ReadIndexRequest));
        TimeSpan began = cluster.Local.Now;

        cluster.Stop(leader.Id);

        Assert.InRange(cluster.Local.Now - began, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2.3));
    }

    [Fact]
    public void Member_that_is_shutting_down_must_serve_but_not_lead_again()
    {
        using VirtualCluster cluster = new();
        VirtualNode stopping = cluster.Leader();
        Load load = new(cluster, [.. cluster.Nodes]);
        load.Run(TimeSpan.FromMilliseconds(100));

        stopping.Streams.BeginShutdown();
        load.Run(TimeSpan.FromMilliseconds(300));

        load.AssertAllSucceeded();
        Assert.False(stopping.Status().IsReady);
        VirtualNode next = cluster.Leader();
        Assert.NotEqual(stopping.Id, next.Id);
        Assert.IsType<LeadershipNotTransferred>(cluster.Wait(next.Stream.TransferLeadershipAsync(stopping.Id)));
        IEnumerable<StreamRoleChanged> roles = stopping.Subscribe<StreamRoleChanged>();
        cluster.Stop(next.Id);
        cluster.Leader();
        stopping.Write("last");
        Assert.All(roles, change => Assert.Equal(Role.Follower, change.Role));
    }

    [Fact]
    public void Leader_must_pass_over_a_successor_that_began_to_shut_down_at_the_same_time()
    {
        foreach (int other in (int[])[0, 1])
        {
            using VirtualCluster cluster = new();
            VirtualNode leader = cluster.Leader();
            VirtualNode[] followers = [.. cluster.Nodes.Where(n => n != leader)];
            cluster.Converged();
            Term term = leader.Status().Term;

            followers[other].Streams.BeginShutdown();
            leader.Streams.BeginShutdown();
            cluster.Advance(TimeSpan.FromMilliseconds(300));

            Assert.Equal((followers[1 - other].Id, term.Next), (leader.Status().Leader, leader.Status().Term));
        }
    }

    [Fact]
    public void Members_that_all_shut_down_must_keep_their_leader_and_replace_one_that_crashes()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode follower = cluster.Follower();
        Term term = leader.Status().Term;
        cluster.Nodes.ToList().ForEach(node => node.Streams.BeginShutdown());

        follower.Write("first");
        cluster.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(term, follower.Status().Term);

        cluster.Local.Crash(leader.Id);
        cluster.Advance(TimeSpan.FromSeconds(4.1));
        follower.Write("second");
    }

    [Fact]
    public void Every_open_call_must_be_answered_by_the_stop_also_while_the_state_machine_hangs()
    {
        using VirtualCluster cluster = new("client-timeout = 1m");
        VirtualNode leader = cluster.Leader();
        leader.BlockStateMachine();
        Task<ProposalAnswer> write = leader.BeginPropose("committed, but not applied");
        Task<ReadAnswer> query = leader.Stream.QueryAsync("count"u8.ToArray());
        Task<ReadAnswer> barrier = leader.Stream.ReadBarrierAsync();
        Task<SnapshotAnswer> snapshot = leader.Stream.TakeSnapshotAsync();
        Task<MembershipAnswer> change = leader.Stream.AddMemberAsync(cluster.Local.AsMember(new NodeId(9)));
        cluster.Advance(Tick);

        cluster.Local.BeginStop(leader.Id);
        cluster.Advance(TimeSpan.FromSeconds(3.2));

        Assert.All((Task[])[write, query, barrier, snapshot, change], call => Assert.True(call.IsCompleted));
        Assert.Contains("stopped", Assert.IsType<OutcomeUnknown>(cluster.Wait(write)).Reason, StringComparison.Ordinal);
        Assert.Contains("stopped", Assert.IsType<ReadFailed>(cluster.Wait(query)).Reason, StringComparison.Ordinal);
        Assert.Equal(RefusalCode.Stopping, Assert.IsType<ProposalRefused>(leader.Propose("too late")).Code);
    }

    [Fact]
    public async Task Start_must_end_when_the_stream_is_stopped_although_its_state_machine_has_not_returned()
    {
        await using BackupSite site = new();
        using ManualResetEventSlim loaded = new();
        TaskCompletionSource loading = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ActorSystem node = site.Node(1);
        Task start = BackupSite.StartAsync(node, BackupSite.Voters(1), () =>
        {
            loading.SetResult();
            loaded.Wait();
            return new Ledger(true);
        });
        await loading.Task;

        Task stop = RaftStreams.Get(node).StopStreamAsync(BackupSite.Stream);
        Exception? ended = await Record.ExceptionAsync(() => start.WaitAsync(TimeSpan.FromSeconds(15)));
        loaded.Set();
        await stop;

        Assert.Contains("it was stopped", Assert.IsType<StreamStartException>(ended).Message, StringComparison.Ordinal);
    }

    private static bool Is(PeerFrame frame, PeerFrameType type) =>
        PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out _) && header.Type == type;

    /// <summary>A write and a read on each node in every tick.</summary>
    private sealed class Load(VirtualCluster cluster, VirtualNode[] nodes)
    {
        private readonly List<Task<ProposalAnswer>> _writes = [];
        private readonly List<Task<ReadAnswer>> _reads = [];

        public void Run(TimeSpan time)
        {
            for (TimeSpan end = cluster.Local.Now + time; cluster.Local.Now < end; cluster.Advance(Tick))
            {
                _writes.AddRange(nodes.Select(node => node.BeginPropose($"write at {cluster.Local.Now} on {node.Id}")));
                _reads.AddRange(nodes.Select(node => node.Stream.ReadBarrierAsync()));
            }
        }

        public void AssertAllSucceeded()
        {
            Assert.All(cluster.WaitAll(_writes), answer => Assert.True(answer is ProposalCommitted, $"{answer}"));
            Assert.All(cluster.WaitAll(_reads), answer => Assert.True(answer is ReadCompleted, $"{answer}"));
        }
    }
}
