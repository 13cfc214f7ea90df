namespace RaftActors.Protocol;

/// <summary>
/// Finds the index at which the logs of a leader and a follower diverge, skipping a whole term with each rejection instead of one entry
/// (Raft paper section 5.3, end).
/// </summary>
internal static class ConflictSearch
{
    /// <summary>
    /// Returns the hint with which a follower rejects an append after <paramref name="previous"/>: the first entry of the term that its own
    /// log has at that index. The hint stays above the commit index, because committed entries match any leader. It is zero if the log is
    /// just too short.
    /// </summary>
    public static EntryId HintFor(RaftLog log, EntryId previous, LogIndex commit)
    {
        if (previous.Index > log.Last.Index)
        {
            return default;
        }

        EntryId first = log.FirstOfTermAt(previous.Index);
        return first with { Index = LogIndex.Max(first.Index, commit.Next) };
    }

    /// <summary>
    /// Returns the leader's next index for a follower that has rejected an append. If the leader has entries of the conflicting term, the
    /// logs match up to its last one of that term, since both got them from the same leader. If not, the follower's whole term is replaced.
    /// Without a hint, the leader continues after the follower's last entry.
    /// </summary>
    /// <param name="log">The leader's log.</param>
    /// <param name="match">The follower's match index.</param>
    /// <param name="refused">The follower's next index so far.</param>
    /// <param name="refusal">The follower's answer.</param>
    public static LogIndex NextAfter(RaftLog log, LogIndex match, LogIndex refused, AppendEntriesReply refusal)
    {
        LogIndex next = refusal.CurrentIndex.Next;
        if (refusal.ConflictHint.Term > Term.Zero)
        {
            LogIndex lastCommon = log.LastOfTerm(refusal.ConflictHint.Term);
            next = lastCommon >= refusal.ConflictHint.Index ? lastCommon.Next : refusal.ConflictHint.Index;
        }

        // Always go backwards, so that the search ends whatever the peer says.
        next = LogIndex.Min(next, refused.Previous);

        // The previous entry must be neither in a gap, nor before what the peer has acknowledged.
        LogIndex previous = log.Gaps.EntryUpTo(next.Previous);
        return LogIndex.Max(match, previous).Next;
    }
}
