using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Host.Heartbeats;

/// <summary>
/// Sends and receives the node heartbeats: one to each other node, for all the streams that the two share. It speaks for quiesced members,
/// and for active ones if two nodes share several streams. It does not queue behind the streams' work, so load sets off no elections.
/// </summary>
[LogCategory("RaftActors.Heartbeats")]
internal sealed class HeartbeatActor(NodeEnvironment environment) : UntypedActor, IWithTimers
{
    /// <summary>So many frames may be lost before a node counts as silent.</summary>
    private const int BeatsPerTimeout = 4;

    /// <summary>The part of an election timeout after which two beats are missing.</summary>
    private const double SilentAfter = 2.5 / BeatsPerTimeout;

    /// <summary>An active member whose core has not run for so many of the longest election timeouts is stuck, not busy.</summary>
    private const int StuckAfter = 15;

    private static readonly object Beat = new();

    private readonly Dictionary<(StreamId Stream, NodeId Member), Watched> _members = [];
    private readonly Dictionary<string, Neighbour> _neighbours = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();

    // What the members here need, and what is in use: that is shorter if a neighbour needs it.
    private TimeSpan _ownInterval = TimeSpan.MaxValue;
    private TimeSpan _interval = TimeSpan.MaxValue;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => environment.Clock.Now;

    public static Props Props(NodeEnvironment environment) =>
        ActorProps.Of(() => new HeartbeatActor(environment)).WithDispatcher(HoconNames.Consensus).WithMailbox(HoconNames.Urgent);

    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            // A crash of this actor would leave every quiesced member without anybody who watches its leader.
            LogLines.NotHandled(_log, e, message.GetType());
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case WatchMember member:
                Add(member);
                break;
            case UnwatchMember(var link, var node):
                if (_members.TryGetValue((link.Id, link.Self), out Watched? watched) && watched.Member.Node.Equals(node))
                {
                    _members.Remove((link.Id, link.Self));
                    Release(watched);
                }

                break;
            case DiskBecameSlow:
                foreach (Watched leader in _members.Values.Where(m => m.Member.Leads))
                {
                    leader.Member.Node.Tell(message);
                }

                break;
            case PeerFrame frame:
                Hear(frame);
                break;
            case var _ when ReferenceEquals(message, Beat):
                OnBeat();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Add(WatchMember member)
    {
        StreamLink link = member.Link;
        Peer[] peers = [.. member.Peers.Select(peer => new Peer(peer.Id, link.Status.Peer(peer.Id), NeighbourAt(peer.Address)))];
        Array.ForEach(peers, peer => peer.Node.Members++);
        if (_members.Remove((link.Id, link.Self), out Watched? before))
        {
            Release(before);
        }

        Array.ForEach(peers, peer => peer.Node.IsShared |= peer.Node.Members > 1);
        QuiescenceWatch? watch = member.Quiesced is { } quiesced ? new(quiesced, WithoutPauses(Now)) : null;
        _members[(link.Id, link.Self)] = new Watched(member, peers, watch);

        // Active streams that were added before their nodes shared a second one count too.
        bool isNeeded = watch is not null || Array.Exists(peers, peer => peer.Node.IsShared);
        if (isNeeded && (IntervalOf(member) < _ownInterval || peers.Any(peer => peer.Node.Members == 2)))
        {
            _ownInterval = _members.Values.Min(watched => IntervalOf(watched.Member));
            SetInterval(_ownInterval);
        }
    }

    /// <summary>Quiesced members keep to the configured timeout, and a tuned one applies only from the next wait on.</summary>
    private static TimeSpan IntervalOf(WatchMember member) =>
        TimeSpan.FromTicks(Math.Min(member.Link.Settings.ElectionTimeoutMin.Ticks, member.Options.ElectionTimeoutMin.Ticks))
        / BeatsPerTimeout;

    private void SetInterval(TimeSpan interval)
    {
        if (interval < _interval)
        {
            _interval = interval;
            environment.Pauses.OnBeat(Now, interval);
            Timers.StartPeriodicTimer(Beat, Beat, interval, interval);
        }
    }

    private Neighbour NeighbourAt(string address)
    {
        if (!_neighbours.TryGetValue(address, out Neighbour? neighbour))
        {
            _neighbours[address] = neighbour = new Neighbour(address, environment.Transport.Connect(address));
        }

        return neighbour;
    }

    private void Release(Watched watched)
    {
        foreach (Peer peer in watched.Peers)
        {
            if (--peer.Node.Members == 0)
            {
                _neighbours.Remove(peer.Node.Address);
            }
        }
    }

    private TimeSpan WithoutPauses(TimeSpan now) => now - environment.Pauses.Until(now);

    private void OnBeat()
    {
        environment.Pauses.OnBeat(Now, _interval);
        TimeSpan now = WithoutPauses(Now);
        bool isNeeded = false;
        foreach ((WatchMember member, Peer[] peers, QuiescenceWatch? watch) in _members.Values)
        {
            StreamLink link = member.Link;
            bool isStuck = now - member.RanAt() > member.Options.ElectionTimeoutMax * StuckAfter;
            foreach (Peer peer in peers)
            {
                isNeeded |= watch is not null || peer.Node.IsShared;
                if (watch is not null || (peer.Node.IsShared && peer.Memory.ReadsNodeHeartbeats && !isStuck))
                {
                    (watch is null ? peer.Node.Active : peer.Node.Quiesced)
                        .Add(new AliveMember(link.Id, link.Self, peer.Id, link.Status.Identity.Stream, member.Term));
                }

                // Once for each silence. Its core has put its timers off, and has to set them before an election timeout is over.
                if (watch is null && peer.Memory.Alive is { } alive && alive.Term == member.Term && !ReferenceEquals(alive, peer.Reported)
                    && now - alive.At >= member.Options.ElectionTimeoutMin * SilentAfter)
                {
                    peer.Reported = alive;
                    member.Node.Tell(new RaftInput.PeerSilent(peer.Id));
                }
            }

            if (watch?.FindSilent(now, link.Settings.ElectionTimeoutMin) is { IsNone: false } silent)
            {
                member.Node.Tell(new RaftInput.PeerSilent(silent));
            }
        }

        foreach (Neighbour neighbour in _neighbours.Values)
        {
            Send(neighbour, neighbour.Quiesced, areActive: false);
            Send(neighbour, neighbour.Active, areActive: true);
        }

        if (!isNeeded)
        {
            _interval = _ownInterval = TimeSpan.MaxValue;
            environment.Pauses.OnBeat(Now, TimeSpan.Zero);
            Timers.Cancel(Beat);
        }
    }

    private void Send(Neighbour neighbour, List<AliveMember> members, bool areActive)
    {
        try
        {
            NodeHeartbeat heartbeat = new(members, areActive, neighbour.IsShared ? _ownInterval : null);
            foreach (PeerFrame frame in HeartbeatBody.Encode(heartbeat, environment.MaxFrameBytes))
            {
                environment.Traffic.Sent(frame.Bytes.Length);
                neighbour.Connection.Send(frame);
            }
        }
        catch (Exception e)
        {
            // A transport that throws for one address must not silence this node towards the others.
            LogLines.NotHandled(_log, e, typeof(NodeHeartbeat));
        }

        members.Clear();
    }

    private void Hear(PeerFrame frame)
    {
        environment.Traffic.Received(frame.Bytes.Length);
        if (HeartbeatBody.Decode(frame) is not { } heartbeat)
        {
            environment.Traffic.BadFrame();
            return;
        }

        (TimeSpan now, DateTimeOffset date, IActorRef sender) = (Now, environment.Clock.Date, Sender);
        TimeSpan at = WithoutPauses(now);
        Neighbour? verified = null;
        PeerMemory.Heartbeat? heard = null;
        foreach (AliveMember alive in heartbeat.Members)
        {
            // Another cluster may have the same numbers, and another node may have had this address before.
            if (!_members.TryGetValue((alive.Stream, alive.To), out Watched? watched)
                || watched.Member.Term != alive.Term
                || watched.Member.Link.Status.Identity.Stream != alive.Identity
                || watched.Find(alive.From) is not { } peer
                || (peer.Node != verified && !peer.Node.Connection.IsPeer(sender)))
            {
                continue;
            }

            verified = peer.Node;
            peer.Memory.HeardAt = now;
            watched.Member.Link.Status.Touch(date);
            if (heartbeat.Interval is { } wanted && peer.Node.IsShared)
            {
                // The other node may have shorter timeouts. It gets what it needs, but no more than the stream's own heartbeats would give.
                TimeSpan shortest = watched.Member.Options.HeartbeatInterval;
                SetInterval(wanted > shortest ? wanted : shortest);
                peer.Memory.Alive = heard = heard?.Term == alive.Term ? heard : new PeerMemory.Heartbeat(alive.Term, at);
            }

            // A quiesced leader has to wake for a follower that has missed the order to quiesce.
            if (!heartbeat.AreActive || !watched.Member.Leads)
            {
                watched.Watch?.Heard(alive.From, alive.Term, at);
            }
        }
    }

    /// <summary>Another node, with what it is to be told at this beat.</summary>
    private sealed class Neighbour(string address, IPeerConnection connection)
    {
        public string Address => address;

        public IPeerConnection Connection => connection;

        public List<AliveMember> Quiesced { get; } = [];

        public List<AliveMember> Active { get; } = [];

        /// <summary>How many members here lead or follow one there.</summary>
        public int Members { get; set; }

        /// <summary>That were several at some time. It stays so, because leaders there rely on it.</summary>
        public bool IsShared { get; set; }
    }

    private sealed record Peer(NodeId Id, PeerMemory Memory, Neighbour Node)
    {
        /// <summary>The heartbeat after which it was reported as silent.</summary>
        public PeerMemory.Heartbeat? Reported { get; set; }
    }

    /// <summary>A member of this node. It has a watch while it is quiesced.</summary>
    private sealed record Watched(WatchMember Member, Peer[] Peers, QuiescenceWatch? Watch)
    {
        public Peer? Find(NodeId id)
        {
            foreach (Peer peer in Peers)
            {
                if (peer.Id == id)
                {
                    return peer;
                }
            }

            return null;
        }
    }
}
