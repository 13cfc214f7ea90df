using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Peers;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>Sends <see cref="ReplicaMessage"/>s, and knows which members read them. A member can send to itself.</summary>
internal sealed class ReplicaPeers(INode node, MemberChannels channels, IActorRef self)
{
    private readonly Dictionary<NodeId, bool> _isOld = [];

    public ImmutableArray<NodeId> Others => node.Core.Membership.Peers(node.Link.Self);

    /// <summary>All members except the log-only ones, including this one.</summary>
    public IEnumerable<NodeId> WithState =>
        Others.Append(node.Link.Self).Where(id => node.Core.Membership.Find(id) is { Kind: not MemberKind.LogOnly }).Order();

    public string? LeaderAddress => channels.AddressOf(node.Core.Leader);

    /// <summary>It runs release 0.2.0 or earlier. A member that has not answered this leader yet is neither old nor current.</summary>
    public bool IsOld(NodeId member) => _isOld.GetValueOrDefault(member);

    public bool IsCurrent(NodeId member) => member == node.Link.Self || !_isOld.GetValueOrDefault(member, true);

    public void OnSeen(PeerSeen seen) => _isOld[seen.Peer] = seen.IsOld;

    public void Forget() => _isOld.Clear();

    public void Send(NodeId to, ReplicaMessage message) => ChannelTo(to).Tell(new ReplicaEnvelope(node.Link.Self, node.Core.Term, message));

    public void Send(NodeId to, Task<ReplicaMessage> message)
    {
        (NodeId from, Term term) = (node.Link.Self, node.Core.Term);
        _ = message.PipeTo(ChannelTo(to), self, success: ready => new ReplicaEnvelope(from, term, ready));
    }

    public void SendToAll(ReplicaMessage message)
    {
        foreach (NodeId member in Others.Where(IsCurrent))
        {
            Send(member, message);
        }
    }

    private IActorRef ChannelTo(NodeId member) =>
        member == node.Link.Self ? self : channels.Actors.GetValueOrDefault(member) ?? ActorRefs.Nobody;
}
