using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// One channel, a <see cref="ReplicatorActor"/>, to every member of the membership in force. A channel to somebody who was removed stays open
/// for a while, so that he can learn it. Nodes that this member does not know yet, a new leader say, get a channel when they write.
/// </summary>
internal sealed class MemberChannels(INode node, IChannelHost host, IPeerTransport transport)
{
    private const int MaxStrangers = 16;

    private readonly Dictionary<NodeId, Channel> _channels = [];
    private readonly HashSet<NodeId> _unreachable = [];
    private readonly HashSet<NodeId> _everOpened = [];
    private readonly PeerPlaces _places = new(node.Link.Definition.Members);
    private long _reopened;

    /// <summary>The actors to talk to, by member.</summary>
    public FrozenDictionary<NodeId, IActorRef> Actors { get; private set; } = FrozenDictionary<NodeId, IActorRef>.Empty;

    public PeerPlaces Places => _places;

    public IEnumerable<KeyValuePair<NodeId, Channel>> All => _channels;

    /// <summary>How long a channel to somebody who does not belong to the stream stays open.</summary>
    private TimeSpan Farewell => node.Link.Settings.ElectionTimeoutMax * 4;

    public Channel? Find(NodeId id) => _channels.GetValueOrDefault(id);

    public bool IsReachable(NodeId id) => !_unreachable.Contains(id);

    public string? AddressOf(NodeId id) =>
        id.IsNone ? null : Find(id)?.Address ?? node.Core.Membership.Find(id)?.Address;

    /// <summary>For clients that came to a member that cannot serve them.</summary>
    public NotLeader WhoLeads() => new(node.Core.Leader, AddressOf(node.Core.Leader))
    {
        Reason = MembershipText.WhyItTakesNoPart(node.Core) ?? MembershipText.WhyNotDeployed(node.Core, node.Link)
            ?? MembershipText.WhyNotFounded(node.Core, node.Link) ?? MembershipText.WhyNotAdded(node.Core, node.Link),
    };

    /// <summary>Opens the channels to the members that the stream's definition names.</summary>
    public void OpenDefined()
    {
        foreach (Member peer in node.Link.Definition.Members.Where(m => m.Id != node.Link.Self))
        {
            Open(peer, isMember: true);
        }

        Actors = _channels.ToFrozenDictionary(c => c.Key, c => c.Value.Actor);
    }

    /// <summary>Opens channels to the members of the membership in force, and lets the others run out.</summary>
    public void Adopt(StreamMembership membership)
    {
        if (membership.Members.IsEmpty)
        {
            // Joining: the definition names those who might know more.
            return;
        }

        // Those that a forced recovery has left out do not belong to the stream, but have to learn it.
        IEnumerable<Member> excluded = membership.Recovery?.Excluded ?? Enumerable.Empty<Member>();
        Member[] addressed = [.. membership.Members.Concat(membership.Outgoing).Concat(excluded).DistinctBy(m => m.Id)];
        foreach (Member member in addressed)
        {
            string address = _places.AddressOf(member);
            if (member.Id != node.Link.Self && transport.WhyNot(address) is null)
            {
                Open(member with { Address = address }, isMember: true);
            }
        }

        foreach ((NodeId id, Channel channel) in _channels)
        {
            if (channel.IsMember && membership.Find(id) is null && addressed.All(m => m.Id != id))
            {
                _channels[id] = channel with { IsMember = false };
                node.Timers.StartSingleTimer(RetireKey(id), new RetireChannel(id), Farewell);
            }
        }

        Publish();
    }

    /// <summary>A frame from a node without a channel. It may lead or ask for votes, when this member is behind.</summary>
    /// <param name="stranger">The frame.</param>
    /// <param name="sender">Who sent it: the channel looks where a frame comes from.</param>
    public void OnStranger(StrangerFrame stranger, IActorRef sender)
    {
        if (!_channels.ContainsKey(stranger.From))
        {
            if (_channels.Values.Count(c => !c.IsMember) >= MaxStrangers || transport.WhyNot(stranger.Address) is not null)
            {
                return;
            }

            Open(new Member(stranger.From, MemberKind.Learner, stranger.Address), isMember: false);
            node.Timers.StartSingleTimer(RetireKey(stranger.From), new RetireChannel(stranger.From), Farewell);
            Publish();
        }

        _channels[stranger.From].Actor.Tell(new InboundFrame(stranger.Frame), sender);
    }

    public void OnRetire(NodeId id)
    {
        if (_channels.TryGetValue(id, out Channel? channel) && !channel.IsMember)
        {
            Close(id, channel);
            Publish();
        }
    }

    /// <summary>
    /// Returns false, and ignores the report, if its sender is a channel that was closed meanwhile. That speaks of another address, and
    /// its successor, which only reports changes, would never correct it.
    /// </summary>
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

    /// <summary>Opens a channel, or moves it when the member has another address now. <see cref="Publish"/> has to follow.</summary>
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

        // The name of a channel that has just been closed is not free yet.
        bool isAgain = !_everOpened.Add(member.Id);
        string name = isAgain ? $"replicator-{member.Id}-{++_reopened}" : $"replicator-{member.Id}";
        _channels[member.Id] = new Channel(host.StartChannel(member, name), member.Address, isMember, node.Now);
    }

    /// <summary>Makes the channels that were opened and closed known.</summary>
    public void Publish()
    {
        Actors = _channels.ToFrozenDictionary(c => c.Key, c => c.Value.Actor);
        host.OnChannelsChanged(Actors);
    }

    private void Close(NodeId id, Channel channel)
    {
        node.Timers.Cancel(RetireKey(id));
        host.StopChannel(channel.Actor);
        _channels.Remove(id);
        _unreachable.Remove(id);
    }

    private static string RetireKey(NodeId id) => $"retire-{id}";

    /// <summary>The way to one peer.</summary>
    internal sealed record Channel(IActorRef Actor, string Address, bool IsMember, TimeSpan Since);
}
