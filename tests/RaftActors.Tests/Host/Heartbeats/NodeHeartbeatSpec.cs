using Akka.Actor;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.TestKit;
using RaftActors.Tests.Host.Deployments;

namespace RaftActors.Tests.Host.Heartbeats;

/// <summary>Nodes that share several active streams, with the default settings.</summary>
[Trait("Tier", "Quick")]
public sealed class NodeHeartbeatSpec : IDisposable
{
    private const int Seconds = 10;

    private static readonly uint[] Streams = [1, 2, 3, 4, 5, 6];

    private readonly Fleet _fleet = new(3);

    public NodeHeartbeatSpec()
    {
        Array.ForEach(Streams, stream => _fleet.Declare(stream, [.. _fleet.Running.Select(node => _fleet.Member(node, MemberKind.Voter))]));
        KeepActive(2);
    }

    public void Dispose() => _fleet.Dispose();

    [Fact]
    public void Active_streams_must_share_their_heartbeats()
    {
        Term[] terms = Terms();
        List<PeerFrameHeader> sent = Record(frame => frame);

        KeepActive(Seconds);

        // For each write and follower: the entry, the commit notice, and one heartbeat that asks how far it has applied.
        Assert.InRange(sent.Count(h => h.Type == PeerFrameType.AppendEntries), 1, Streams.Length * Seconds * 2 * 3);
        Assert.InRange(sent.Count(h => h.Type == PeerFrameType.AppendEntriesReply), 1, Streams.Length * Seconds * 2 * 2);
        Assert.InRange(sent.Count(h => h.Type == PeerFrameType.Quiescent), 1, 6 * 5 * Seconds);
        Assert.Equal(terms, Terms());
    }

    [Fact]
    public void Streams_that_make_no_progress_must_keep_their_leaders_while_their_nodes_are_heard()
    {
        Term[] terms = Terms();
        List<PeerFrameHeader> sent = Record(frame => HeartbeatBody.IsHeartbeat(frame.Bytes.Span) ? frame : null);
        Task<ProposalAnswer> write = _fleet.Handle(1, _fleet.Leader(1)).ProposeAsync(new byte[1]);
        Task<ReadAnswer> read = _fleet.Handle(2, _fleet.Leader(2)).ReadBarrierAsync();

        _fleet.Pass(Seconds);

        // Being alive confirms nothing.
        Assert.IsType<OutcomeUnknown>(_fleet.Wait(write));
        Assert.IsType<ReadFailed>(_fleet.Wait(read));
        Assert.DoesNotContain(sent, header => header.Type == PeerFrameType.RequestVote);
        Record(frame => frame);
        KeepActive(2);
        Assert.Equal(terms, Terms());
    }

    [Fact]
    public void Pause_of_all_nodes_must_cause_no_election()
    {
        Term[] terms = Terms();
        NodeId[] nodes = [.. _fleet.Local.Members];
        Array.ForEach(nodes, _fleet.Local.Pause);
        _fleet.Pass(3);
        Array.ForEach(nodes, _fleet.Local.Resume);

        KeepActive(3);

        Assert.Equal(terms, Terms());
    }

    [Theory]
    [InlineData("crash")]
    [InlineData("cannot send")]
    [InlineData("cannot receive")]
    [InlineData("one stream stops")]
    public void Leader_must_be_replaced(string fault)
    {
        uint leader = _fleet.Leader(1);
        uint[] others = [.. _fleet.Running.Where(node => node != leader)];
        Term term = _fleet.Status(1, leader).Term;
        switch (fault)
        {
            case "crash":
                _fleet.Crash(leader);
                break;
            case "cannot send":
                Array.ForEach(others, other => _fleet.Local.CutOneWay(new NodeId(leader), new NodeId(other)));
                break;
            case "cannot receive":
                Array.ForEach(others, other => _fleet.Local.CutOneWay(new NodeId(other), new NodeId(leader)));
                break;
            default:
                Record(frame => HeaderOf(frame).Type == PeerFrameType.TimeoutNow ? null : frame);
                _fleet.Stop(1, leader);
                break;
        }

        _fleet.Pass(4);

        Assert.Contains(others, node => _fleet.Status(1, node) is { Role: Role.Leader } status && status.Term > term);
        Assert.True(fault is "crash" or "one stream stops" || _fleet.Status(1, leader).Role != Role.Leader);
    }

    [Theory]
    [InlineData(5)]
    [InlineData(0.3)]
    public void Failover_must_follow_a_tuned_election_timeout(double seconds)
    {
        TimeSpan timeout = TimeSpan.FromSeconds(seconds);
        RaftTuning tuning = new() { ElectionTimeoutMin = timeout, ElectionTimeoutMax = timeout * 1.2 };
        Array.ForEach([.. _fleet.Running], node => _ = _fleet.Handle(1, node).TuneAsync(tuning));
        _fleet.Pass(0.1);
        MoveLeader(1, _fleet.Running.First(node => node != _fleet.Leader(1)));
        KeepActive(8);
        uint leader = _fleet.Leader(1);
        _fleet.Local.Pause(new NodeId(leader));

        _fleet.Pass(seconds * 1.5);

        Assert.Contains(_fleet.Running, node => node != leader && _fleet.Status(1, node).Leader.Value != leader);
    }

    [Fact]
    public void Node_with_longer_timeouts_must_keep_its_followers()
    {
        const uint Patient = 3;
        _fleet.SettingsOn = node => node == Patient ? "election-timeout-min = 10s, election-timeout-max = 20s" : string.Empty;
        _fleet.Deploy(1, Patient);
        Array.ForEach(Streams, stream => MoveLeader(stream, Patient));
        Term[] terms = Terms();

        for (int i = 0; i < 5; i++)
        {
            KeepActive(1);
            _fleet.Pass(3);
        }

        Assert.Equal(terms, Terms());
    }

    [Theory]
    [InlineData("is stuck")]
    [InlineData("gets no answers")]
    public void Leader_must_not_be_spoken_for_forever(string fault)
    {
        uint leader = _fleet.Leader(1);
        if (fault == "is stuck")
        {
            ((IInternalActorRef)_fleet.Handle(1, leader).Link.Gate.Node!).Suspend();
        }
        else
        {
            _fleet.Local.Network.Rewrite = (_, to, frame) =>
                to.Value == leader && !HeartbeatBody.IsHeartbeat(frame.Bytes.Span) ? null : frame;
            _ = _fleet.Handle(1, leader).ProposeAsync(new byte[1]);
        }

        _fleet.Pass(40);

        Assert.Contains(_fleet.Running, node => node != leader && _fleet.Status(1, node).Role == Role.Leader);
    }

    [Fact]
    public void Elections_must_end_when_answers_take_longer_than_an_election_timeout()
    {
        TimeSpan delay = TimeSpan.FromSeconds(0.7);
        uint leader = _fleet.Leader(1);
        _fleet.Local.SetNetwork(new LocalNetworkOptions { MinDelay = delay, MaxDelay = delay });
        _fleet.Crash(leader);
        _fleet.Pass(40);
        Term[] terms = Terms();

        _fleet.Pass(10);

        Assert.Equal(terms, Terms());
        Assert.All(_fleet.Statuses(Streams), status => Assert.False(status.Leader.IsNone));
    }

    [Fact]
    public void Lost_commit_notice_must_be_repeated()
    {
        uint leader = _fleet.Leader(1);
        _fleet.Write(1);
        Record(frame => HeaderOf(frame).Type == PeerFrameType.AppendEntries ? null : frame);
        _fleet.Pass(0.05);
        Record(frame => frame);

        _fleet.Pass(2.1);

        Assert.All(_fleet.Statuses(1), status => Assert.Equal(_fleet.Status(1, leader).CommitIndex, status.AppliedIndex));
    }

    [Fact]
    public void Node_whose_node_heartbeats_are_lost_must_get_the_heartbeats_of_each_stream()
    {
        const uint Cut = 3;
        Term[] terms = Terms();
        uint[] followed = [.. Streams.Where(stream => _fleet.Leader(stream) != Cut)];
        int heartbeats = 0;
        _fleet.Local.Network.Rewrite = (from, to, frame) =>
        {
            heartbeats += to.Value == Cut && HeaderOf(frame).Type == PeerFrameType.AppendEntries ? 1 : 0;
            return HeartbeatBody.IsHeartbeat(frame.Bytes.Span) && (from.Value == Cut || to.Value == Cut) ? null : frame;
        };

        KeepActive(Seconds);

        Assert.NotEmpty(followed);
        Assert.InRange(heartbeats, followed.Length * (Seconds - 2) * 10, int.MaxValue);
        Assert.Equal(terms, Terms());
    }

    [Fact]
    public void Streams_must_still_quiesce_and_wake()
    {
        Term[] terms = Terms();
        _fleet.Pass(Seconds);
        List<PeerFrameHeader> sent = Record(frame => frame);
        _fleet.Pass(Seconds);

        Assert.All(sent, header => Assert.Equal((PeerFrameType.Quiescent, false), (header.Type, header.Accepted)));
        KeepActive(2);
        Assert.Equal(terms, Terms());
    }

    private static PeerFrameHeader HeaderOf(PeerFrame frame) =>
        PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out string? error) ? header : throw new IOException(error);

    private List<PeerFrameHeader> Record(Func<PeerFrame, PeerFrame?> deliver)
    {
        List<PeerFrameHeader> sent = [];
        _fleet.Local.Network.Rewrite = (_, _, frame) =>
        {
            sent.Add(HeaderOf(frame));
            return deliver(frame);
        };
        return sent;
    }

    private void MoveLeader(uint stream, uint to) =>
        _fleet.Wait(_fleet.Handle(stream, _fleet.Leader(stream)).TransferLeadershipAsync(new NodeId(to)));

    private Term[] Terms() => [.. _fleet.Statuses(Streams).Select(status => status.Term)];

    private void KeepActive(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            Array.ForEach(Streams, stream => _fleet.Write(stream));
            _fleet.Pass(1);
        }
    }
}
