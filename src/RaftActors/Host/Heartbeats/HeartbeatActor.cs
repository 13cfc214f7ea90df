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
/// Sends and receives the node heartbeats: one to each other node, for all the streams that the two share. They replace the heartbeats of
/// quiesced members, and of active ones if two nodes share several streams. This actor does not queue behind the streams' work, so load
/// causes no elections.
/// </summary>
[LogCategory("RaftActors.Heartbeats")]
internal sealed class HeartbeatActor(NodeEnvironment environment) : UntypedActor, IWithTimers
{
    /// <summary>
    /// How many heartbeats are sent in one <c>election-timeout-min</c>. So many in a row must be lost before a node has been silent for a
    /// whole timeout.
    /// </summary>
    private const int BeatsPerTimeout = 4;

    /// <summary>
    /// The fraction of <c>election-timeout-min</c> without a node heartbeat after which an active (not quiesced) member is told that its
    /// peer is silent. It is two and a half heartbeat intervals, so two heartbeats are missing.
    /// </summary>
    private const double SilentAfter = 2.5 / BeatsPerTimeout;

    /// <summary>
    /// If an active member's core has not run for this many times <c>election-timeout-max</c>, the member counts as stuck and not as busy.
    /// The heartbeats then leave it out, so that its peers notice.
    /// </summary>
    private const int StuckAfter = 15;

    /// <summary>The key and the message of the periodic timer at which heartbeats are sent.</summary>
    private static readonly object Beat = new();

    /// <summary>The local members that have registered because they lead or follow, by stream and id.</summary>
    private readonly Dictionary<(StreamId Stream, NodeId Member), WatchedMember> _members = [];

    /// <summary>
    /// The other nodes with which heartbeats are exchanged, by address: those on which a local member has its leader or a follower.
    /// </summary>
    private readonly Dictionary<string, Neighbour> _neighbours = [];

    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>
    /// The heartbeat interval that the local members' election timeouts require, which neighbours are asked to keep. <c>MaxValue</c> while
    /// no heartbeats are needed.
    /// </summary>
    private TimeSpan _ownInterval = TimeSpan.MaxValue;

    /// <summary>
    /// The period of the running timer: <see cref="_ownInterval"/>, or less if a neighbour has asked for that. <c>MaxValue</c> while the
    /// timer is off.
    /// </summary>
    private TimeSpan _interval = TimeSpan.MaxValue;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => environment.Clock.Now;

    /// <summary>
    /// The props of the heartbeat actor. Its urgent mailbox keeps it from waiting behind the streams' work on the consensus dispatcher.
    /// </summary>
    public static Props Props(NodeEnvironment environment) =>
        ActorProps.Of(() => new HeartbeatActor(environment)).WithDispatcher(HoconNames.Consensus).WithMailbox(HoconNames.Urgent);

    /// <summary>
    /// Handles a message, and only logs any exception. A restart would lose the registrations, and then nobody would watch the leaders of
    /// quiesced members.
    /// </summary>
    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            LogLines.NotHandled(_log, e, message.GetType());
        }
    }

    /// <summary>
    /// Dispatches one message: a member's registration or its withdrawal, a slow disk that all local leaders must learn of, another node's
    /// heartbeat, or the timer's tick.
    /// </summary>
    private void Handle(object message)
    {
        switch (message)
        {
            case WatchMember member:
                Register(member);
                break;
            case UnwatchMember(var link, var node):
                Unregister(link, node);
                break;
            case DiskBecameSlow:
                foreach (WatchedMember leader in _members.Values.Where(m => m.Member.Leads))
                {
                    leader.Member.Node.Tell(message);
                }

                break;
            case PeerFrame frame:
                Receive(frame);
                break;
            case var _ when ReferenceEquals(message, Beat):
                OnBeat();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Registers a local member with its leader or followers, replacing its earlier registration. If it needs node heartbeats, because it
    /// is quiesced or another local member has a peer on the same node, the timer is started or sped up as necessary.
    /// </summary>
    private void Register(WatchMember member)
    {
        StreamLink link = member.Link;
        Peer[] peers = [.. member.Peers.Select(peer => new Peer(peer.Id, link.Status.Peer(peer.Id), NeighbourAt(peer.Address)))];
        Array.ForEach(peers, peer => peer.Node.Members++);
        if (_members.Remove((link.Id, link.Self), out WatchedMember? before))
        {
            ReleaseNeighbours(before);
        }

        Array.ForEach(peers, peer => peer.Node.IsShared |= peer.Node.Members > 1);
        QuiescenceWatch? watch = member.Quiesced is { } quiesced ? new(quiesced, WithoutPauses(Now)) : null;
        _members[(link.Id, link.Self)] = new WatchedMember(member, peers, watch);

        bool needsHeartbeats = watch is not null || Array.Exists(peers, peer => peer.Node.IsShared);
        if (!needsHeartbeats)
        {
            return;
        }

        // With its second member a neighbour becomes shared, so the interval of the member that was registered first counts now too.
        if (IntervalOf(member) < _ownInterval || peers.Any(peer => peer.Node.Members == 2))
        {
            _ownInterval = _members.Values.Min(watched => IntervalOf(watched.Member));
            ShortenInterval(_ownInterval);
        }
    }

    /// <summary>
    /// Removes a member's registration, unless another node actor than <paramref name="node"/> has made it. A late message of an actor that
    /// has ended must not remove its successor's.
    /// </summary>
    private void Unregister(StreamLink link, IActorRef node)
    {
        if (_members.TryGetValue((link.Id, link.Self), out WatchedMember? watched) && watched.Member.Node.Equals(node))
        {
            _members.Remove((link.Id, link.Self));
            ReleaseNeighbours(watched);
        }
    }

    /// <summary>
    /// The heartbeat interval that a member needs: a quarter of its configured or its tuned <c>election-timeout-min</c>, whichever is
    /// shorter. Both count, because quiesced members keep to the configured timeout, and a tuned one applies only from the next wait on.
    /// </summary>
    private static TimeSpan IntervalOf(WatchMember member) =>
        TimeSpan.FromTicks(Math.Min(member.Link.Settings.ElectionTimeoutMin.Ticks, member.Options.ElectionTimeoutMin.Ticks))
        / BeatsPerTimeout;

    /// <summary>
    /// Starts the heartbeat timer with this interval, unless it already runs at least as fast. The detector of process pauses is told when
    /// to expect the next tick.
    /// </summary>
    private void ShortenInterval(TimeSpan interval)
    {
        if (interval < _interval)
        {
            _interval = interval;
            environment.Pauses.OnBeat(Now, interval);
            Timers.StartPeriodicTimer(Beat, Beat, interval, interval);
        }
    }

    /// <summary>Returns the record of the node at this address, and creates it with a connection on first use.</summary>
    private Neighbour NeighbourAt(string address)
    {
        if (!_neighbours.TryGetValue(address, out Neighbour? neighbour))
        {
            neighbour = new Neighbour(address, environment.Transport.Connect(address));
            _neighbours[address] = neighbour;
        }

        return neighbour;
    }

    /// <summary>
    /// Takes a registration that has ended out of the counts of its peers' nodes, and forgets each node that no local member has a peer on
    /// any more.
    /// </summary>
    private void ReleaseNeighbours(WatchedMember watched)
    {
        foreach (Peer peer in watched.Peers)
        {
            peer.Node.Members--;
            if (peer.Node.Members == 0)
            {
                _neighbours.Remove(peer.Node.Address);
            }
        }
    }

    /// <summary>
    /// Converts a time to a clock that stands still while this process is paused, as for a garbage collection. Silence is measured on that
    /// clock, because a paused process cannot receive heartbeats.
    /// </summary>
    private TimeSpan WithoutPauses(TimeSpan now) => now - environment.Pauses.Until(now);

    /// <summary>
    /// Handles the timer's tick: sends each neighbour a heartbeat that names the local members which are alive, and tells members about
    /// peers that have fallen silent. The timer stops when no member needs heartbeats.
    /// </summary>
    private void OnBeat()
    {
        environment.Pauses.OnBeat(Now, _interval);
        TimeSpan now = WithoutPauses(Now);
        bool isNeeded = false;
        foreach (WatchedMember watched in _members.Values)
        {
            isNeeded |= watched.NeedsHeartbeats;
            AddToHeartbeats(watched, now);
            ReportSilentPeers(watched, now);
        }

        foreach (Neighbour neighbour in _neighbours.Values)
        {
            Send(neighbour, neighbour.Quiesced, areActive: false);
            Send(neighbour, neighbour.Active, areActive: true);
        }

        if (!isNeeded)
        {
            _interval = TimeSpan.MaxValue;
            _ownInterval = TimeSpan.MaxValue;
            environment.Pauses.OnBeat(Now, TimeSpan.Zero);
            Timers.Cancel(Beat);
        }
    }

    /// <summary>
    /// Adds a member to the next heartbeat for each of its peers' nodes, which tells them that it is alive. A quiesced member is always
    /// named. An active one is named only if its core has run recently, several local members have peers on that node, and the peer has
    /// spoken over the present connection.
    /// </summary>
    private static void AddToHeartbeats(WatchedMember watched, TimeSpan now)
    {
        WatchMember member = watched.Member;
        StreamLink link = member.Link;
        bool isQuiesced = watched.Watch is not null;
        bool isStuck = now - member.RanAt() > member.Options.ElectionTimeoutMax * StuckAfter;
        foreach (Peer peer in watched.Peers)
        {
            if (isQuiesced || (peer.Node.IsShared && peer.Memory.HasSpoken && !isStuck))
            {
                List<AliveMember> heartbeat = isQuiesced ? peer.Node.Quiesced : peer.Node.Active;
                heartbeat.Add(new AliveMember(link.Id, link.Self, peer.Id, link.Status.Identity.Stream, member.Term));
            }
        }
    }

    /// <summary>
    /// Sends a member <c>PeerSilent</c> for peers whose heartbeats have stopped. A quiesced member is told after
    /// <c>election-timeout-min</c>, which wakes it. An active one is told earlier, once for each silence: its core has postponed its
    /// timers, and has to set them before the timeout is over.
    /// </summary>
    private static void ReportSilentPeers(WatchedMember watched, TimeSpan now)
    {
        WatchMember member = watched.Member;
        if (watched.Watch is { } watch)
        {
            NodeId silent = watch.FindSilent(now, member.Link.Settings.ElectionTimeoutMin);
            if (!silent.IsNone)
            {
                member.Node.Tell(new RaftInput.PeerSilent(silent));
            }

            return;
        }

        foreach (Peer peer in watched.Peers)
        {
            if (peer.Memory.Alive is not { } latest || latest.Term != member.Term)
            {
                continue;
            }

            bool isReported = ReferenceEquals(latest, peer.ReportedSilentAfter);
            if (!isReported && now - latest.At >= member.Options.ElectionTimeoutMin * SilentAfter)
            {
                peer.ReportedSilentAfter = latest;
                member.Node.Tell(new RaftInput.PeerSilent(peer.Id));
            }
        }
    }

    /// <summary>
    /// Sends another node the heartbeat that names these local members as alive, and empties the list for the next tick. They are all
    /// active or all quiesced. A node with which several streams are shared is also told which interval this node needs.
    /// </summary>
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

    /// <summary>
    /// Handles another node's heartbeat. For each member that it names, it records in shared memory that this peer of a local member is
    /// alive; the local member gets no message. Entries that match no registered peer, or come from the wrong address, are ignored.
    /// </summary>
    private void Receive(PeerFrame frame)
    {
        environment.Traffic.Received(frame.Bytes.Length);
        if (HeartbeatBody.Decode(frame) is not { } heartbeat)
        {
            environment.Traffic.BadFrame();
            return;
        }

        TimeSpan now = Now;
        DateTimeOffset date = environment.Clock.Date;
        IActorRef sender = Sender;
        TimeSpan receivedAt = WithoutPauses(now);

        // A heartbeat may name many members, so the check of the sender and the record are reused from one to the next.
        Neighbour? verified = null;
        PeerMemory.Heartbeat? record = null;
        foreach (AliveMember alive in heartbeat.Members)
        {
            if (FindRecipient(alive) is not { } watched || watched.Find(alive.From) is not { } peer)
            {
                continue;
            }

            if (peer.Node != verified && !peer.Node.Connection.IsPeer(sender))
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
                ShortenInterval(wanted > shortest ? wanted : shortest);
                if (record is null || record.Term != alive.Term)
                {
                    record = new PeerMemory.Heartbeat(alive.Term, receivedAt);
                }

                peer.Memory.Alive = record;
            }

            // A follower that is still active has missed the order to quiesce. Its quiesced leader must find it silent, and so wake up.
            if (!heartbeat.AreActive || !watched.Member.Leads)
            {
                watched.Watch?.Heard(alive.From, alive.Term, receivedAt);
            }
        }
    }

    /// <summary>
    /// Finds the local member that an entry of a heartbeat is addressed to. Null unless that is registered with the same term and stream
    /// identity: another cluster may use the same ids, and another node may have had this address before.
    /// </summary>
    private WatchedMember? FindRecipient(AliveMember alive)
    {
        if (!_members.TryGetValue((alive.Stream, alive.To), out WatchedMember? watched))
        {
            return null;
        }

        bool isSameTermAndStream = watched.Member.Term == alive.Term && watched.Member.Link.Status.Identity.Stream == alive.Identity;
        return isSameTermAndStream ? watched : null;
    }

    /// <summary>Another node on which local members have peers, with the members that its next heartbeat will name.</summary>
    private sealed class Neighbour(string address, IPeerConnection connection)
    {
        /// <summary>The node's address, which is its key among the neighbours.</summary>
        public string Address => address;

        /// <summary>The connection on which heartbeats go to this node. It also verifies that a heartbeat has come from there.</summary>
        public IPeerConnection Connection => connection;

        /// <summary>The quiesced local members that the next heartbeat to this node names. Filled and emptied within one tick.</summary>
        public List<AliveMember> Quiesced { get; } = [];

        /// <summary>The active local members that the next heartbeat to this node names. Filled and emptied within one tick.</summary>
        public List<AliveMember> Active { get; } = [];

        /// <summary>How many local members lead or follow a member on this node. The node is forgotten when that falls to 0.</summary>
        public int Members { get; set; }

        /// <summary>
        /// True once several local members have had a peer on this node at the same time. From then on, node heartbeats also speak for
        /// active members. It stays true when the count falls, because leaders there rely on it.
        /// </summary>
        public bool IsShared { get; set; }
    }

    /// <summary>
    /// A peer of a registered member: its id, the shared memory in which its heartbeats are recorded, and the node that it runs on.
    /// </summary>
    private sealed record Peer(NodeId Id, PeerMemory Memory, Neighbour Node)
    {
        /// <summary>
        /// The peer's last heartbeat before the silence that was last reported; null if none was. It keeps one silence from being reported
        /// twice.
        /// </summary>
        public PeerMemory.Heartbeat? ReportedSilentAfter { get; set; }
    }

    /// <summary>A local member that is registered for node heartbeats.</summary>
    /// <param name="Member">Its registration.</param>
    /// <param name="Peers">The members that it leads, or the one that it follows.</param>
    /// <param name="Watch">Tracks when each peer was last heard while the member is quiesced; null while it is active.</param>
    private sealed record WatchedMember(WatchMember Member, Peer[] Peers, QuiescenceWatch? Watch)
    {
        /// <summary>
        /// True if node heartbeats are sent for this member: it is quiesced and has peers, or one of its peers is on a node with which this
        /// one shares several streams.
        /// </summary>
        public bool NeedsHeartbeats => (Watch is not null && Peers.Length > 0) || Array.Exists(Peers, static peer => peer.Node.IsShared);

        /// <summary>
        /// Finds this member's peer with this id; null if it has none. A plain loop, because it runs for each entry of a heartbeat.
        /// </summary>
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
