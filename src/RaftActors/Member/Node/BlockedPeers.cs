using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node;

/// <summary>The queries that block other members. Their repetitions wait, or one that never ends would hang every member in turn.</summary>
internal sealed class BlockedPeers(INode node, MachineView machine)
{
    private readonly Dictionary<NodeId, (BlockingQuery Query, TimeSpan Until)> _peers = [];

    public bool IsEmpty => _peers.Count == 0;

    public bool Contains(NodeId peer) => _peers.ContainsKey(peer);

    public void Forget(NodeId peer) => _peers.Remove(peer);

    public void Take(MemberBlocked notice)
    {
        Forget(notice.Member);
        if (notice.Query is { } query)
        {
            // A caller that still waits must get away from a dead member soon. Otherwise a pause must not let the query spread.
            TimeSpan validFor = (query.IsAbandoned ? 40 : 4) * BlockedMember.NoticeEvery;
            _peers.Add(notice.Member, (query, node.Now + validFor));
        }
    }

    public void Expire()
    {
        foreach ((NodeId peer, (_, TimeSpan until)) in _peers)
        {
            if (node.Now >= until)
            {
                Forget(peer);
            }
        }
    }

    /// <summary>Why the read must not start yet; null if it may.</summary>
    public string? WhyNot(PendingRead read)
    {
        if (IsEmpty || read.IsBarrier || machine.Typed is not { } typed)
        {
            return null;
        }

        // With a state on disk, one blocked member proves nothing about the query: its disk may have stalled.
        BlockingQuery query = BlockingQuery.Of(read.Request.Span);
        return typed.Store is null && _peers.Values.Any(peer => peer.Query.Content == query.Content)
                ? "the query was not started, because the same query still blocks another member"
            : _peers.Values.Count(peer => peer.Query.Type == query.Type) >= 2
                ? "the query was not started, because queries of its type still block two other members"
            : null;
    }
}
