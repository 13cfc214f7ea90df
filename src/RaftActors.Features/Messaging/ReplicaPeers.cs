using System.Collections.Immutable;

namespace RaftActors.Features.Messaging;

/// <summary>Sends <see cref="ReplicaMessage"/>s, and knows which members read them.</summary>
internal sealed class ReplicaPeers(FeatureContext member)
{
    private readonly Dictionary<NodeId, bool> _isOld = [];

    public ImmutableArray<NodeId> Others => member.Raft.Membership.Peers(member.Self);

    /// <summary>All members except the log-only ones, including this one.</summary>
    public IEnumerable<NodeId> WithState =>
        Others.Append(member.Self).Where(id => member.Raft.Membership.Find(id) is { Kind: not MemberKind.LogOnly }).Order();

    /// <summary>It runs release 0.2.0 or earlier. A member that has not answered this leader yet is neither old nor current.</summary>
    public bool IsOld(NodeId id) => _isOld.GetValueOrDefault(id);

    public bool IsCurrent(NodeId id) => id == member.Self || !_isOld.GetValueOrDefault(id, true);

    public void OnSeen(PeerSeen seen) => _isOld[seen.Peer] = seen.IsOld;

    public void Forget() => _isOld.Clear();

    public void Send(NodeId to, ReplicaMessage message) =>
        member.Emit(new FeatureEffect.Send(to, new ReplicaEnvelope(member.Self, member.Raft.Term, message)));
}
