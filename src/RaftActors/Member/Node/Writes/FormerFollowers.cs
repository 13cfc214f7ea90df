using Akka.Actor;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Followers forward proposals to a leader until they learn of a newer term. If it ended before then, nobody could tell their clients that
/// those proposals are in no log. So a member that has just led stops only when each follower has been drained
/// (<see cref="ProposalForwarder.Drain"/>), or is not heard for an election timeout.
/// </summary>
internal sealed class FormerFollowers(INode node, MemberChannels channels)
{
    private HashSet<NodeId> _undrained = [];
    private Term _led;
    private TimeSpan _until;

    public void OnLeadershipLost(Term led)
    {
        (_led, _until) = (led, node.Now + node.Link.Settings.ElectionTimeoutMax);
        TimeSpan since = node.Now - node.Link.Settings.ElectionTimeoutMin;
        _undrained = [.. channels.Actors.Keys.Where(peer => node.Link.Status.Peer(peer).HeardAt > since)];
    }

    /// <summary>True when it was the last.</summary>
    public bool OnDrained(NodeId peer) => _undrained.Remove(peer) && _undrained.Count == 0;

    /// <summary>Asks those that are not drained yet, also again, since frames can be lost. True when there is nobody to wait for.</summary>
    public bool Drain()
    {
        // Without a newer term, nothing would keep the followers from forwarding more.
        bool isInVain = node.Now >= _until || node.Core.Term == _led;
        _undrained.RemoveWhere(peer => isInVain || !channels.IsReachable(peer) || !channels.Actors.ContainsKey(peer));
        foreach (NodeId peer in _undrained)
        {
            channels.Actors[peer].Tell(new DrainPeer(node.Core.Term));
        }

        return _undrained.Count == 0;
    }
}
