namespace RaftActors.Protocol;

// Streams at rest: what wakes them.
public sealed partial class RaftCore
{
    /// <summary>A leader goes on with its heartbeats before it deals with whatever ends the rest.</summary>
    private void NoteActivity(RaftInput input)
    {
        if (_state.Leadership is { } leadership)
        {
            bool isOldNews = input is RaftInput.PeerUnreachable away && !_leader.Quiescence.IsThere(leadership, away.Peer);
            if (IsActivity(input) && !isOldNews)
            {
                _leader.Quiescence.OnActivity(leadership);
            }
        }
        else if (input is RaftInput.PeerUnreachable lost && lost.Peer == _state.Leader)
        {
            _election.OnLeaderUnreachable();
        }
    }

    /// <summary>Everything but the end of the leader's own work, and what is judged by <see cref="IsActivity(NodeId, PeerMessage)"/>.</summary>
    private static bool IsActivity(RaftInput input) => input is not (
        RaftInput.Received or RaftInput.TimerElapsed or RaftInput.Durable or RaftInput.Applied or RaftInput.TellCommits
        or RaftInput.SnapshotTaken or RaftInput.TruncateLog or RaftInput.PeerSilent or RaftInput.PeerAlive);

    /// <summary>Everything but answers that say that nothing has changed, or that come too late to matter.</summary>
    private bool IsActivity(NodeId from, PeerMessage message) => message switch
    {
        AppendEntriesReply { Accepted: true } reply =>
            reply.Term != _state.Term || (_state.Quiescence.IsOn && !(reply.MayQuiesce && _state.Quiescence.IsWatched(from))),
        RequestVoteReply or ReadIndexReply => false,
        _ => true,
    };

    /// <summary>It proves only that the peer is there. Reads and leases still need answers to this member's own messages.</summary>
    private void OnPeerAlive(RaftInput.PeerAlive alive)
    {
        TimeSpan at = alive.At < _state.Now ? alive.At : _state.Now;
        if (alive.Term != _state.Term)
        {
            return;
        }

        if (_state.Leadership?.Find(alive.Peer) is { IsAnotherIncarnation: false } follower
            && !NodeHeartbeats.IsCutOff(_state.Options, follower))
        {
            follower.HeardByNode(at);
        }
        else if (_state.Role == Role.Follower && alive.Peer == _state.Leader)
        {
            _election.OnLeaderAlive(at);
        }
    }

    private void OnPeerSilent(NodeId peer)
    {
        if (_state.Leadership is { } leadership)
        {
            _leader.OnPeerSilent(leadership, peer);
        }
        else if (peer == _state.Leader)
        {
            _election.OnLeaderSilent();
        }
    }
}
