using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using static RaftActors.TestKit.Tests.Replicas.FailoverCalls;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Typed commands without a session, whose leader fails or loses them: each gets its result, once and in order.</summary>
[Trait("Tier", "Quick")]
public sealed class FailoverSpec
{
    private static readonly ProposeOptions Patient = new() { Timeout = TimeSpan.FromSeconds(90) };

    public enum Fault
    {
        Crash,
        Freeze,
        Partition,
        HungDisk,
        FailedDisk,
        StepDown,
        Transfer,
        Stop,
    }

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>()];

    [Theory]
    [MemberData(nameof(Faults))]
    public void Calls_on_healthy_members_must_not_notice_the_end_of_their_leader(Fault fault)
    {
        using FailoverCalls calls = Unpooled(TestSeed.Or(1));
        LocalCluster cluster = calls.Cluster;
        NodeId leader = cluster.Serving();
        NodeId[] healthy = [.. cluster.Members.Where(member => member != leader || fault is Fault.StepDown or Fault.Transfer)];
        calls.Send(healthy, rounds: 20, TimeSpan.FromMilliseconds(0.7));
        Assert.Contains(calls.All, call => !call.Poll());

        Inflict(cluster, leader, fault);
        calls.Send(healthy, rounds: 20, TimeSpan.FromMilliseconds(0.7));
        calls.Send(healthy, rounds: 40, TimeSpan.FromMilliseconds(100));

        calls.Check(healthy[0]);
        Assert.True(cluster.Status(healthy[0]).Term > calls.FirstTerm);
    }

    [Fact]
    public void A_result_of_any_size_must_come_from_the_own_state_machine_if_the_leader_dies_before_it_answers()
    {
        using FailoverCalls calls = Unpooled(TestSeed.Or(1));
        (NodeId leader, NodeId follower) = (calls.Cluster.Serving(), calls.Cluster.Follower());
        calls.Drop(PeerFrameType.ForwardReply, from: leader);
        calls.Send(follower, padding: 2_000_000);
        calls.Cluster.RunUntil(() => calls.Seen(follower).Count == 1);
        Assert.False(calls.All[0].Poll());

        calls.Cluster.Crash(leader);

        calls.Check(follower);
    }

    [Theory]
    [InlineData(PeerFrameType.ForwardPropose)]
    [InlineData(PeerFrameType.ForwardReply)]
    internal void A_lost_frame_must_fail_no_call_and_keep_the_order(PeerFrameType lost)
    {
        using FailoverCalls calls = Unpooled(TestSeed.Or(1));
        NodeId follower = calls.Cluster.Follower();
        calls.Drop(lost);
        calls.Send([follower], rounds: 3, TimeSpan.FromMilliseconds(20));
        calls.Cluster.Network.Rewrite = static (_, _, frame) => frame;
        calls.Send([follower], rounds: 3, TimeSpan.FromMilliseconds(20));

        calls.Check(follower);
        Assert.Equal(calls.FirstTerm, calls.Cluster.Status(follower).Term);
    }

    [Fact]
    public void A_frame_that_arrives_after_its_command_was_sent_again_must_be_dropped()
    {
        using FailoverCalls calls = Unpooled(TestSeed.Or(1));
        NodeId follower = calls.Cluster.Follower();
        PeerFrame? delayed = null;
        calls.Cluster.Network.Rewrite = (_, _, frame) => TypeOf(frame) == PeerFrameType.ForwardPropose && delayed is null
            ? (delayed = frame) is null ? frame : null
            : frame;
        calls.Send(follower);
        calls.Check(follower);

        calls.Cluster.Network.Rewrite = (from, to, frame) => from == follower && to == calls.Cluster.Leader ? delayed : frame;
        calls.Cluster.Pass(0.3);
        calls.Cluster.Network.Rewrite = static (_, _, frame) => frame;
        calls.Cluster.Pass(1);

        calls.Check(follower);
    }

    [Fact]
    public void A_call_must_wait_for_a_majority_until_its_own_timeout()
    {
        using FailoverCalls calls = Unpooled(TestSeed.Or(1));
        NodeId[] all = [.. calls.Cluster.Members];
        calls.Send(all, rounds: 5, TimeSpan.FromMilliseconds(0.5), Patient);
        calls.Cluster.Partition([.. all.Select(member => new[] { member })]);
        calls.Send(all, rounds: 20, TimeSpan.FromSeconds(1), Patient);

        calls.Cluster.Heal();

        calls.Check(all[0]);
    }

    [Fact]
    public void A_call_whose_entry_may_be_in_a_snapshot_must_not_be_sent_again()
    {
        using FailoverCalls calls = Unpooled(TestSeed.Or(1), "snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0");
        LocalCluster cluster = calls.Cluster;
        (NodeId leader, NodeId follower) = (cluster.Serving(), cluster.Follower());
        NodeId third = cluster.Members.Except([leader, follower]).Single();
        cluster.CutOneWay(leader, follower);
        calls.Send(follower, Patient);
        cluster.Pass(0.1);
        cluster.Isolate(follower);
        cluster.TransferLeadership(third, leader);
        calls.Send([third], rounds: 5, TimeSpan.FromSeconds(1));
        Assert.All([leader, third], member => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member)));
        cluster.Pass(10);

        cluster.Heal();

        calls.Check(follower, mayFail: true);
        Assert.IsType<OutcomeUnknown>(calls.All[0].Answer);
        cluster.AssertAllAppliedEqual();
        Assert.Single(calls.Seen(follower), note => note.From == follower.Value);
    }

    [Fact]
    public void Calls_must_be_applied_once_and_in_order_under_random_faults()
    {
        foreach (int seed in TestSeed.Range(1, 6))
        {
            Random random = new(seed);
            using FailoverCalls calls = Unpooled(seed, members: random.Next(2) == 0 ? 3 : 5);
            LocalCluster cluster = calls.Cluster;
            NodeId[] callers = [.. cluster.Members.Take(2)];
            for (int step = 0; step < 6; step++)
            {
                cluster.SetNetwork(new LocalNetworkOptions { MaxDelay = TimeSpan.FromMilliseconds(5), Loss = 0.02, Duplication = 0.05 });
                NodeId leader = cluster.WaitForLeader();
                Fault worst = callers.Contains(leader) ? Fault.Partition : Fault.Crash;
                Fault[] possible = [Fault.Partition, Fault.StepDown, Fault.Transfer, worst];
                calls.Send(callers, random.Next(1, 12), TimeSpan.FromMilliseconds(random.NextDouble() * 3), Patient);
                Inflict(cluster, leader, possible[random.Next(possible.Length)]);
                calls.Send(callers, random.Next(1, 12), TimeSpan.FromMilliseconds(random.Next(300)), Patient);
                cluster.HealNetwork();
                Array.ForEach([.. cluster.Members.Except(cluster.Running)], cluster.Restart);
            }

            cluster.Heal();
            calls.Check(callers[0]);
        }
    }

    private static FailoverCalls Unpooled(int seed, string settings = "", int members = 3) => new(seed, settings, members, isPooled: false);

    private static void Inflict(LocalCluster cluster, NodeId leader, Fault fault)
    {
        Action inflict = fault switch
        {
            Fault.Crash => () => cluster.Crash(leader),
            Fault.Freeze => () => cluster.Pause(leader),
            Fault.Partition => () => cluster.Isolate(leader),
            Fault.HungDisk => () => cluster.FailJournal(leader, JournalFault.Stall),
            Fault.FailedDisk => () => cluster.FailJournal(leader),
            Fault.StepDown => () => cluster.BeginStepDown(leader),
            Fault.Transfer => () => cluster.BeginTransferLeadership(leader),
            _ => () => cluster.BeginStop(leader),
        };
        inflict();
    }
}
