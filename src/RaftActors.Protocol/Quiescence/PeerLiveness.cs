namespace RaftActors.Protocol;

/// <summary>Takes what the shell knows of other nodes, and wakes a quiesced stream when something happens.</summary>
internal sealed class PeerLiveness(RaftState state, ElectionLogic election, LeaderReplication leader)
{
    /// <summary>A leader goes on with its heartbeats before it deals with whatever ends the rest.</summary>
    public void NoteActivity(RaftInput input)
    {
        if (state.Leadership is { } leadership)
        {
            bool isOldNews = input is RaftInput.PeerUnreachable away && !leader.Quiescence.IsThere(leadership, away.Peer);
            if (IsActivity(input) && !isOldNews)
            {
                leader.Quiescence.OnActivity(leadership);
            }
        }
        else if (input is RaftInput.PeerUnreachable lost && lost.Peer == state.Leader)
        {
            election.OnLeaderUnreachable(lost.IsDown);
        }
    }

    /// <summary>Everything but the end of the leader's own work, and what is judged by <see cref="IsActivity(NodeId, PeerMessage)"/>.</summary>
    private static bool IsActivity(RaftInput input) => input is not (
        RaftInput.Received or RaftInput.TimerElapsed or RaftInput.Durable or RaftInput.Applied or RaftInput.TellCommits
        or RaftInput.SnapshotTaken or RaftInput.TruncateLog or RaftInput.PeerSilent or RaftInput.PeerAlive);

    /// <summary>Everything but answers that say that nothing has changed, or that come too late to matter.</summary>
    public bool IsActivity(NodeId from, PeerMessage message) => message switch
    {
        AppendEntriesReply { Accepted: true } reply =>
            reply.Term != state.Term || (state.Quiescence.IsOn && !(reply.MayQuiesce && state.Quiescence.IsWatched(from))),
        RequestVoteReply or ReadIndexReply => false,
        _ => true,
    };

    /// <summary>It proves only that the peer is there. Reads and leases still need answers to this member's own messages.</summary>
    public void OnPeerAlive(RaftInput.PeerAlive alive)
    {
        TimeSpan at = alive.At < state.Now ? alive.At : state.Now;
        if (alive.Term != state.Term)
        {
            return;
        }

        if (state.Leadership?.Find(alive.Peer) is { IsAnotherIncarnation: false } follower
            && !NodeHeartbeats.IsCutOff(state.Options, follower))
        {
            follower.OnNodeHeartbeat(at);
        }
        else if (state.Role == Role.Follower && alive.Peer == state.Leader)
        {
            election.OnLeaderAlive(at);
        }
    }

    public void OnPeerSilent(NodeId peer)
    {
        if (state.Leadership is { } leadership)
        {
            leader.OnPeerSilent(leadership, peer);
        }
        else if (peer == state.Leader)
        {
            election.OnLeaderSilent();
        }
    }
}
