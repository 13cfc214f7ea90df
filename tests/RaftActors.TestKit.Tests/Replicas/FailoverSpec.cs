using RaftActors.Internal.Codecs;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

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
        using Calls calls = new(TestSeed.Or(1));
        LocalCluster cluster = calls.Cluster;
        NodeId leader = cluster.Serving();
        NodeId[] healthy = [.. cluster.Members.Where(member => member != leader || fault is Fault.StepDown or Fault.Transfer)];
        calls.Send(healthy, rounds: 20, TimeSpan.FromMilliseconds(0.7));
        Assert.Contains(calls.All, call => !call.Call.IsCompleted);

        Inflict(cluster, leader, fault);
        calls.Send(healthy, rounds: 20, TimeSpan.FromMilliseconds(0.7));
        calls.Send(healthy, rounds: 40, TimeSpan.FromMilliseconds(100));

        calls.AssertEachHasItsResult(healthy[0]);
        Assert.True(cluster.Status(healthy[0]).Term > calls.FirstTerm);
    }

    [Fact]
    public void A_result_of_any_size_must_come_from_the_own_state_machine_if_the_leader_dies_before_it_answers()
    {
        using Calls calls = new(TestSeed.Or(1));
        (NodeId leader, NodeId follower) = (calls.Cluster.Serving(), calls.Cluster.Follower());
        calls.Drop(PeerFrameType.ForwardReply, from: leader);
        calls.Send(follower, padding: 2_000_000);
        calls.Cluster.RunUntil(() => calls.Cluster.TypedStateMachine<Register>(follower).Seen.Count == 1);
        Assert.False(calls.All[0].Call.IsCompleted);

        calls.Cluster.Crash(leader);

        calls.AssertEachHasItsResult(follower);
    }

    [Theory]
    [InlineData(PeerFrameType.ForwardPropose)]
    [InlineData(PeerFrameType.ForwardReply)]
    public void A_lost_frame_must_fail_no_call_and_keep_the_order(PeerFrameType lost)
    {
        using Calls calls = new(TestSeed.Or(1));
        NodeId follower = calls.Cluster.Follower();
        calls.Drop(lost);
        calls.Send([follower], rounds: 3, TimeSpan.FromMilliseconds(20));
        calls.Cluster.Network.Rewrite = static (_, _, frame) => frame;
        calls.Send([follower], rounds: 3, TimeSpan.FromMilliseconds(20));

        calls.AssertEachHasItsResult(follower);
        Assert.Equal(calls.FirstTerm, calls.Cluster.Status(follower).Term);
    }

    [Fact]
    public void A_frame_that_arrives_after_its_command_was_sent_again_must_be_dropped()
    {
        using Calls calls = new(TestSeed.Or(1));
        NodeId follower = calls.Cluster.Follower();
        PeerFrame? delayed = null;
        calls.Cluster.Network.Rewrite = (_, _, frame) => TypeOf(frame) == PeerFrameType.ForwardPropose && delayed is null
            ? (delayed = frame) is null ? frame : null
            : frame;
        calls.Send(follower);
        calls.AssertEachHasItsResult(follower);

        calls.Cluster.Network.Rewrite = (from, to, frame) => from == follower && to == calls.Cluster.Leader ? delayed : frame;
        calls.Cluster.Pass(0.3);
        calls.Cluster.Network.Rewrite = static (_, _, frame) => frame;
        calls.Cluster.Pass(1);

        calls.AssertEachHasItsResult(follower);
    }

    [Fact]
    public void A_call_must_wait_for_a_majority_until_its_own_timeout()
    {
        using Calls calls = new(TestSeed.Or(1));
        NodeId[] all = [.. calls.Cluster.Members];
        calls.Send(all, rounds: 5, TimeSpan.FromMilliseconds(0.5), Patient);
        calls.Cluster.Partition([.. all.Select(member => new[] { member })]);
        calls.Send(all, rounds: 20, TimeSpan.FromSeconds(1), Patient);

        calls.Cluster.Heal();

        calls.AssertEachHasItsResult(all[0]);
    }

    [Fact]
    public void A_call_whose_entry_may_be_in_a_snapshot_must_not_be_sent_again()
    {
        using Calls calls = new(TestSeed.Or(1), "snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0");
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

        Assert.IsType<OutcomeUnknown>(cluster.Wait(calls.All[0].Call));
        cluster.Pass(3);
        cluster.AssertAllAppliedEqual();
        Assert.Single(cluster.TypedStateMachine<Register>(follower).Seen, note => note.From == follower.Value);
    }

    [Fact]
    public void Calls_must_be_applied_once_and_in_order_under_random_faults()
    {
        foreach (int seed in TestSeed.Range(1, 6))
        {
            Random random = new(seed);
            using Calls calls = new(seed, members: random.Next(2) == 0 ? 3 : 5);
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
            calls.AssertEachHasItsResult(callers[0]);
        }
    }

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

    private static PeerFrameType TypeOf(PeerFrame frame) => (PeerFrameType)frame.Bytes.Span[1];

    public sealed record Note(uint From, int Number, int Padding) : ICommand<Receipt>;

    public sealed record Receipt(int Position, string Padding);

    private sealed class Register : IStateMachine<Note>, IApply<Note, Receipt>, ISnapshotOf<List<Note>>
    {
        public List<Note> Seen { get; private set; } = [];

        public Receipt Apply(Note command)
        {
            Seen.Add(command);
            return new Receipt(Seen.Count - 1, new string('x', command.Padding));
        }

        public List<Note> Save() => Seen;

        public void Load(List<Note> state) => Seen = state;
    }

    private sealed class Calls : IDisposable
    {
        public Calls(int seed, string settings = "", int members = 3)
        {
            Cluster = Clusters.Start((ulong)seed, _ => new Register(), settings, members);
            Cluster.UntilAll(status => status.IsReady);
            Cluster.Pass(1);
            FirstTerm = Cluster.Status(Cluster.Serving()).Term;
        }

        public LocalCluster Cluster { get; }

        public Term FirstTerm { get; }

        public List<(Note Note, ClusterCall<ProposalAnswer> Call)> All { get; } = [];

        public void Send(NodeId member, ProposeOptions? options = null, int padding = 0)
        {
            Note note = new(member.Value, All.Count, padding);
            All.Add((note, Cluster.BeginPropose(member, Cluster.Encode(member, note), options)));
        }

        public void Send(NodeId[] members, int rounds, TimeSpan every, ProposeOptions? options = null)
        {
            for (int round = 0; round < rounds; round++, Cluster.Advance(every))
            {
                Array.ForEach(members, member => Send(member, options));
            }
        }

        public void Drop(PeerFrameType type, NodeId? from = null) => Cluster.Network.Rewrite = (source, _, frame) =>
            (from ?? source) == source && (TypeOf(frame) == type || frame.Bytes.Length > 10_000) ? null : frame;

        public void AssertEachHasItsResult(NodeId witness)
        {
            Receipt[] receipts = [.. All.Select(call => TypedAnswers.ResultOf<Receipt>(Cluster.CodecOf(witness), Cluster.Wait(call.Call)))];
            Cluster.Pass(3);
            List<Note> seen = Cluster.TypedStateMachine<Register>(witness).Seen;
            Assert.Equal(All.Select(call => call.Note).OrderBy(note => note.From), seen.OrderBy(note => note.From));
            Assert.Equal(All.Select(call => call.Note), receipts.Select(receipt => seen[receipt.Position]));
            Assert.Equal(All.Select(call => call.Note.Padding), receipts.Select(receipt => receipt.Padding.Length));
        }

        public void Dispose() => Cluster.Dispose();
    }
}
