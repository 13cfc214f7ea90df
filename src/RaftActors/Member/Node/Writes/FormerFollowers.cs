using Akka.Actor;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Delays the graceful stop of a former leader until its followers have been drained (see <see cref="ProposalForwarder.Drain"/>), for at
/// most an election timeout. Followers forward proposals until they learn of a newer term. If the former leader ended before that, nobody
/// could tell their clients that those proposals are in no log.
/// </summary>
internal sealed class FormerFollowers(INode node, MemberChannels channels)
{
    /// <summary>
    /// The former followers that may still forward proposals to this member, or wait for its answers. A graceful stop waits for them.
    /// </summary>
    private HashSet<NodeId> _undrained = [];

    /// <summary>
    /// The term in which this member last led. A graceful stop waits for the former followers only if there is a newer term to tell them.
    /// </summary>
    private Term _ledTerm;

    /// <summary>
    /// When a graceful stop no longer waits for the former followers to stop forwarding proposals: <c>election-timeout-max</c> after the
    /// leadership was lost.
    /// </summary>
    private TimeSpan _giveUpAt;

    /// <summary>
    /// Records whom a stop would have to wait for, now that this member no longer leads: the peers that it has heard from within the last
    /// <c>election-timeout-min</c>.
    /// </summary>
    public void OnLeadershipLost(Term ledTerm)
    {
        _ledTerm = ledTerm;
        _giveUpAt = node.Now + node.Link.Settings.ElectionTimeoutMax;
        TimeSpan since = node.Now - node.Link.Settings.ElectionTimeoutMin;
        _undrained = [.. channels.Actors.Keys.Where(peer => node.Link.Status.Peer(peer).HeardAt > since)];
    }

    /// <summary>Records that a peer has all its answers, and forwards no more. Returns true if it was the last peer to wait for.</summary>
    public bool OnDrained(NodeId peer) => _undrained.Remove(peer) && _undrained.Count == 0;

    /// <summary>
    /// During a graceful stop, sends each remaining former follower a probe, which tells it the newer term so that it forwards no more
    /// proposals. Every call repeats the probes, because frames can be lost. Unreachable peers are given up, and so are all when the time
    /// is up or no newer term exists.
    /// </summary>
    /// <returns>True if there is nobody left to wait for.</returns>
    public bool Drain()
    {
        // Without a newer term, nothing would keep the followers from forwarding more.
        bool isInVain = node.Now >= _giveUpAt || node.Core.Term == _ledTerm;
        _undrained.RemoveWhere(peer => isInVain || !channels.IsReachable(peer) || !channels.Actors.ContainsKey(peer));
        foreach (NodeId peer in _undrained)
        {
            channels.Actors[peer].Tell(new DrainPeer(node.Core.Term));
        }

        return _undrained.Count == 0;
    }
}
