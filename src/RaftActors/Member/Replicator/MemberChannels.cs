using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Keeps one channel, with its <see cref="ReplicatorActor"/>, to each other member of the current membership. The channel to a removed
/// member stays open for a while, so that it can learn of its removal. An unknown node, such as a new leader, gets a temporary channel when
/// it sends a frame. Runs in the node's actor.
/// </summary>
internal sealed class MemberChannels(INode node, IChannelHost host, IPeerTransport transport)
{
    /// <summary>
    /// The most channels to non-members at a time. Frames from further unknown nodes are dropped, so that they cannot make this member
    /// start ever more actors.
    /// </summary>
    private const int MaxStrangers = 16;

    /// <summary>The open channels, by peer. <see cref="Actors"/> is the copy that was last published.</summary>
    private readonly Dictionary<NodeId, Channel> _channels = [];

    /// <summary>The peers whose replicator has reported a broken connection, and has not reported it open again.</summary>
    private readonly HashSet<NodeId> _unreachable = [];

    /// <summary>
    /// The peers that have ever had a channel. Another channel to one of them needs a new actor name, because the name of a stopped actor
    /// is not free at once.
    /// </summary>
    private readonly HashSet<NodeId> _everOpened = [];

    /// <summary>How many channels were opened to peers that had one before. The number makes their actor names unique.</summary>
    private long _reopenCount;

    /// <summary>
    /// The reference to send to for each peer, as of the last <see cref="Publish"/>. The dictionary is immutable, so other actors can share
    /// it.
    /// </summary>
    public FrozenDictionary<NodeId, IActorRef> Actors { get; private set; } = FrozenDictionary<NodeId, IActorRef>.Empty;

    /// <summary>The known addresses of each member, and which of them is in use.</summary>
    public PeerAddresses Addresses { get; } = new(node.Link.Definition.Members);

    /// <summary>All open channels by peer, including those to removed members and unknown nodes.</summary>
    public IEnumerable<KeyValuePair<NodeId, Channel>> All => _channels;

    /// <summary>
    /// How long a channel to a node that does not belong to the stream stays open, so that a removed member can still learn of its removal.
    /// </summary>
    private TimeSpan RetireAfter => node.Link.Settings.ElectionTimeoutMax * 4;

    /// <summary>The open channel to a peer; null if there is none.</summary>
    public Channel? Find(NodeId id) => _channels.GetValueOrDefault(id);

    /// <summary>
    /// False if the peer's channel has reported that its connection is broken. A peer about which nothing was reported counts as reachable.
    /// </summary>
    public bool IsReachable(NodeId id) => !_unreachable.Contains(id);

    /// <summary>
    /// A member's address: that of its channel, or else the one in the membership. Null for an unknown member, and for <c>None</c>.
    /// </summary>
    public string? AddressOf(NodeId id) =>
        id.IsNone ? null : Find(id)?.Address ?? node.Core.Membership.Find(id)?.Address;

    /// <summary>
    /// Builds the answer for a client whose request this member cannot serve. It names the leader and its address if they are known, and
    /// any lasting reason why this member has no leader.
    /// </summary>
    public NotLeader RedirectToLeader() => new(node.Core.Leader, AddressOf(node.Core.Leader))
    {
        Reason = MembershipText.WhyItTakesNoPart(node.Core) ?? MembershipText.WhyNotDeployed(node.Core, node.Link)
            ?? MembershipText.WhyNotFounded(node.Core, node.Link) ?? MembershipText.WhyNotAdded(node.Core, node.Link),
    };

    /// <summary>
    /// Opens the first channels, to the other members that the stream's definition names. Called when the node is created, before the
    /// journal has told the real membership.
    /// </summary>
    public void OpenDefined()
    {
        foreach (Member peer in node.Link.Definition.Members.Where(m => m.Id != node.Link.Self))
        {
            Open(peer, isMember: true);
        }

        Actors = _channels.ToFrozenDictionary(c => c.Key, c => c.Value.Actor);
    }

    /// <summary>
    /// Brings the channels in line with a membership: opens one to each node that it names, starts the timers that close the others, and
    /// publishes the result. Does nothing for the empty membership of a member that is still joining.
    /// </summary>
    public void Adopt(StreamMembership membership)
    {
        if (membership.Members.IsEmpty)
        {
            // This member is still joining. It keeps its channels to those that the definition names, which may know more.
            return;
        }

        // Those that a forced recovery has left out do not belong to the stream, but have to learn it.
        IEnumerable<Member> excluded = membership.Recovery?.Excluded ?? Enumerable.Empty<Member>();
        Member[] addressed = [.. membership.Members.Concat(membership.Outgoing).Concat(excluded).DistinctBy(m => m.Id)];
        foreach (Member member in addressed)
        {
            string address = Addresses.AddressOf(member);
            if (member.Id != node.Link.Self && transport.WhyNot(address) is null)
            {
                Open(member with { Address = address }, isMember: true);
            }
        }

        foreach ((NodeId id, Channel channel) in _channels)
        {
            bool isNamed = membership.Find(id) is not null || addressed.Any(m => m.Id == id);
            if (channel.IsMember && !isNamed)
            {
                _channels[id] = channel with { IsMember = false };
                node.Timers.StartSingleTimer(RetireKey(id), new RetireChannel(id), RetireAfter);
            }
        }

        Publish();
    }

    /// <summary>
    /// Opens a temporary channel for a frame from an unknown node, and passes the frame to it. If this member is behind, that node may be a
    /// leader or candidate. The frame is dropped if there are too many such channels, or the transport rejects the address.
    /// </summary>
    /// <param name="stranger">The frame, with the id and address of its node.</param>
    /// <param name="sender">The frame's sender, which the channel checks against that address.</param>
    public void OnStranger(StrangerFrame stranger, IActorRef sender)
    {
        if (!_channels.ContainsKey(stranger.From))
        {
            if (_channels.Values.Count(c => !c.IsMember) >= MaxStrangers || transport.WhyNot(stranger.Address) is not null)
            {
                return;
            }

            Open(new Member(stranger.From, MemberKind.Learner, stranger.Address), isMember: false);
            node.Timers.StartSingleTimer(RetireKey(stranger.From), new RetireChannel(stranger.From), RetireAfter);
            Publish();
        }

        _channels[stranger.From].Actor.Tell(new InboundFrame(stranger.Frame), sender);
    }

    /// <summary>Closes the channel to a node when its retirement timer elapses, unless that node has become a member meanwhile.</summary>
    public void OnRetire(NodeId id)
    {
        if (_channels.TryGetValue(id, out Channel? channel) && !channel.IsMember)
        {
            Close(id, channel);
            Publish();
        }
    }

    /// <summary>Records a replicator's report that its connection has opened or broken.</summary>
    /// <returns>
    /// False if the report is ignored, because its channel was closed meanwhile. Such a report is about another address, and the new
    /// channel, which reports only changes, would never correct it.
    /// </returns>
    public bool OnReachability(PeerReachability reachability, IActorRef sender)
    {
        if (!sender.Path.Equals(Find(reachability.Peer)?.Actor.Path))
        {
            return false;
        }

        if (reachability.Reachable)
        {
            _unreachable.Remove(reachability.Peer);
        }
        else
        {
            _unreachable.Add(reachability.Peer);
        }

        return true;
    }

    /// <summary>
    /// Opens a channel to a node, replacing one that leads to another address. An existing channel to the same address is kept, and with
    /// <paramref name="isMember"/> its retirement is cancelled. The caller has to call <see cref="Publish"/> afterwards.
    /// </summary>
    public void Open(Member member, bool isMember)
    {
        if (_channels.TryGetValue(member.Id, out Channel? present))
        {
            if (present.Address == member.Address)
            {
                if (isMember)
                {
                    node.Timers.Cancel(RetireKey(member.Id));
                    _channels[member.Id] = present with { IsMember = true };
                }

                return;
            }

            Close(member.Id, present);
        }

        IActorRef actor = host.StartChannel(member, NextActorName(member.Id));
        _channels[member.Id] = new Channel(actor, member.Address, isMember, node.Now);
    }

    /// <summary>
    /// Updates <see cref="Actors"/> after channels were opened or closed, and gives it to everybody who uses the channels.
    /// </summary>
    public void Publish()
    {
        Actors = _channels.ToFrozenDictionary(c => c.Key, c => c.Value.Actor);
        host.OnChannelsChanged(Actors);
    }

    /// <summary>
    /// Returns an unused name for a peer's replicator. Any but the peer's first gets a number, because the name of an actor that has just
    /// been stopped is not free yet.
    /// </summary>
    private string NextActorName(NodeId peer)
    {
        bool isFirst = _everOpened.Add(peer);
        if (isFirst)
        {
            return $"replicator-{peer}";
        }

        _reopenCount++;
        return $"replicator-{peer}-{_reopenCount}";
    }

    /// <summary>
    /// Stops a channel's replicator and its retirement timer, and forgets the channel and whether its peer was reachable.
    /// </summary>
    private void Close(NodeId id, Channel channel)
    {
        node.Timers.Cancel(RetireKey(id));
        host.StopChannel(channel.Actor);
        _channels.Remove(id);
        _unreachable.Remove(id);
    }

    /// <summary>The key of the timer that closes the channel to this non-member.</summary>
    private static string RetireKey(NodeId id) => $"retire-{id}";

    /// <summary>The channel to one peer.</summary>
    /// <param name="Actor">The reference to send to.</param>
    /// <param name="Address">The address that it is connected to.</param>
    /// <param name="IsMember">False for a removed member or an unknown node, whose channel will be closed.</param>
    /// <param name="Since">When the channel was opened.</param>
    internal sealed record Channel(IActorRef Actor, string Address, bool IsMember, TimeSpan Since);
}
