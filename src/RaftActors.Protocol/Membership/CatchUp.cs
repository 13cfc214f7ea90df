namespace RaftActors.Protocol;

/// <summary>How far a future voter is.</summary>
internal enum CatchUpState : byte
{
    /// <summary>It gets entries.</summary>
    Behind = 0,

    /// <summary>It may have a vote: the stream will not wait for it longer than for others.</summary>
    Done = 1,

    /// <summary>It is dead, too slow, or its address is wrong.</summary>
    Failed = 2,
}

/// <summary>
/// Watches a future voter catch up, in rounds: each ends when the member has everything that the log held at the round's beginning. A round within an election
/// timeout is short enough; so is a small rest. The number of rounds is bounded, and so is the time without progress (thesis section 4.2.1).
/// </summary>
internal sealed class CatchUp
{
    private LogIndex _target;
    private LogIndex _match;
    private TimeSpan _roundSince;
    private TimeSpan _progressAt;
    private long _snapshotBytes;
    private int _round = 1;

    public CatchUp(NodeId id, LogIndex target, TimeSpan now)
    {
        Id = id;
        _target = target;
        _roundSince = now;
        _progressAt = now;
    }

    public NodeId Id { get; }

    /// <summary>
    /// A snapshot, with the log that readers hold, may take longer than the time limit. Each further block is progress. Before the first
    /// one the leader reads all of that log, and the member only has to answer. The same holds afterwards while it takes no entries,
    /// because it still loads the snapshot or applies what was written meanwhile.
    /// </summary>
    public void NoteSnapshot(PeerProgress? peer, TimeSpan now)
    {
        if (peer?.SnapshotBytesStored > _snapshotBytes)
        {
            (_snapshotBytes, _progressAt) = (peer.SnapshotBytesStored, now);
        }
        else if (peer is { AwaitsFirstBlock: true } or { State: PeerState.Replicating, Flow.IsBusy: true, Installing.Index.Value: > 0 }
            && peer.LastHeard > _progressAt)
        {
            _progressAt = peer.LastHeard;
        }
    }

    /// <summary>Looks again.</summary>
    /// <param name="match">What the member has on disk.</param>
    /// <param name="log">The leader's log.</param>
    /// <param name="now">The time.</param>
    /// <param name="options">The bounds.</param>
    public CatchUpState Look(LogIndex match, RaftLog log, TimeSpan now, RaftOptions options)
    {
        if (match > _match)
        {
            _match = match;
            _progressAt = now;
        }

        if (match < _target || match == LogIndex.Zero)
        {
            return now - _progressAt >= options.CatchUpTimeout ? CatchUpState.Failed : CatchUpState.Behind;
        }

        // However few entries it lacks, if they are compacted it needs another snapshot. As a voter it could hold up commits meanwhile.
        bool needsSnapshot = match < log.Base.Index;
        bool isClose = now - _roundSince < options.ElectionTimeoutMin || log.Last.Index - match <= options.CatchUpMargin;
        if (isClose && !needsSnapshot)
        {
            return CatchUpState.Done;
        }

        if (_round == options.CatchUpRounds)
        {
            return CatchUpState.Failed;
        }

        _round++;
        _roundSince = now;
        _target = log.Last.Index;
        return CatchUpState.Behind;
    }
}
