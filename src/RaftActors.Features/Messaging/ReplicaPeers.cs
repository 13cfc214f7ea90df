using System.Collections.Immutable;

namespace RaftActors.Features.Messaging;

/// <summary>Sends <see cref="ReplicaMessage"/>s, and knows on a leader which members have answered it.</summary>
internal sealed class ReplicaPeers(FeatureContext member)
{
    private readonly HashSet<NodeId> _seen = [];

    public ImmutableArray<NodeId> Others => member.Raft.Membership.Peers(member.Self);

    /// <summary>All members except the log-only ones, including this one.</summary>
    public IEnumerable<NodeId> WithState =>
        Others.Append(member.Self).Where(id => member.Raft.Membership.Find(id) is { Kind: not MemberKind.LogOnly }).Order();

    /// <summary>True for this member, and for one that has acknowledged an append since this member began to lead.</summary>
    public bool HasAnswered(NodeId id) => id == member.Self || _seen.Contains(id);

    public void OnSeen(PeerSeen seen) => _seen.Add(seen.Peer);

    public void Forget() => _seen.Clear();

    public void Send(NodeId to, ReplicaMessage message) =>
        member.Emit(new FeatureEffect.Send(to, new ReplicaEnvelope(member.Self, member.Raft.Term, message)));
}
