using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Remembers the queries that block other members, so that their repetitions wait here. Otherwise a query that never ends would hang every
/// member in turn, as its client retries. Runs in the node's actor.
/// </summary>
internal sealed class BlockedPeers(INode node, MachineView machine)
{
    /// <summary>For each blocked peer: the query that blocks it, and when its notice expires unless it is repeated.</summary>
    private readonly Dictionary<NodeId, (BlockingQuery Query, TimeSpan Until)> _peers = [];

    /// <summary>True if no peer is known to be blocked by a query.</summary>
    public bool IsEmpty => _peers.Count == 0;

    /// <summary>True if this peer has reported that a query blocks it, and that notice still counts.</summary>
    public bool Contains(NodeId peer) => _peers.ContainsKey(peer);

    /// <summary>
    /// Stops counting a peer as blocked by a slow query, so that repetitions of that query are no longer held back for its sake.
    /// </summary>
    public void Forget(NodeId peer) => _peers.Remove(peer);

    /// <summary>
    /// Records a peer's notice that a query blocks it, or that none does any more. The notice expires after a second, or after ten if the
    /// query's caller has gone.
    /// </summary>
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

    /// <summary>
    /// Forgets the blocked peers that have not repeated their notice in time, so that the queries which blocked them may run here again.
    /// Called by the node's periodic sweep of open requests.
    /// </summary>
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

    /// <summary>
    /// Explains why a typed query must not start here yet, because it would probably block this member too: queries of its type block two
    /// other members, or, with a state in memory, the same query blocks one. Null if it may start, as barriers and untyped queries always
    /// may.
    /// </summary>
    public string? WhyNot(PendingRead read)
    {
        if (IsEmpty || read.IsBarrier || machine.Typed is not { } typed)
        {
            return null;
        }

        // With a state on disk, one blocked member proves nothing about the query: its disk may have stalled.
        BlockingQuery query = BlockingQuery.Of(read.Request.Span);
        if (typed.Store is null && _peers.Values.Any(peer => peer.Query.Content == query.Content))
        {
            return "the query was not started, because the same query still blocks another member";
        }

        if (_peers.Values.Count(peer => peer.Query.Type == query.Type) >= 2)
        {
            return "the query was not started, because queries of its type still block two other members";
        }

        return null;
    }
}
