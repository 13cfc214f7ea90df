namespace RaftActors.Protocol;

/// <summary>
/// Gives an election the time that slow disks need. An election takes writes in a row, the candidate's vote and then those of the voters,
/// and a timeout between them would start it again in another term. A member cannot see the others' disks, so it times its own write for
/// the election, and expects theirs to be as slow.
/// </summary>
/// <remarks>
/// Only a member whose own write is slow waits longer. So an election on fast disks keeps its timeouts, and nobody waits for a candidate
/// whose disk is the only one that hangs. This changes only when a member gives up, never how it votes.
/// </remarks>
internal sealed class DiskAllowance(RaftState state)
{
    /// <summary>
    /// An election gets this many times as long as the member's own write: one for that write, and three for a voter. A voter may have a
    /// write under way when the request arrives, and may store the new term before its vote.
    /// </summary>
    private const int WritesPerElection = 4;

    /// <summary>The longest allowance, in maximum election timeouts. A disk that hangs would otherwise extend it for ever.</summary>
    private const int MaxTimeouts = 10;

    /// <summary>The write that is timed; null if this member has made none since it learned of a leader or lost an election.</summary>
    private Write? _write;

    /// <summary>The time from which a write counts as slow. With faster ones, an election fits into the minimum timeout.</summary>
    public TimeSpan SlowFrom => state.Options.ElectionTimeoutMin / WritesPerElection;

    /// <summary>True while the election gets more time, because the timed write has been slow, whether it is confirmed or not.</summary>
    public bool IsRunning
    {
        get
        {
            if (_write is not { } write)
            {
                return false;
            }

            TimeSpan took = (write.ConfirmedAt ?? state.Now) - write.At;
            TimeSpan elapsed = state.Now - write.At;
            return took >= SlowFrom && elapsed < took * WritesPerElection && elapsed < state.Options.ElectionTimeoutMax * MaxTimeouts;
        }
    }

    /// <summary>Starts to time the write of the term and vote that was requested last.</summary>
    public void Begin() => _write = new Write(state.LastMark, state.Now);

    /// <summary>Notes the time if the journal has just confirmed the timed write.</summary>
    public void OnDurable()
    {
        if (_write is { ConfirmedAt: null } write && write.Mark <= state.Outbox.Durable)
        {
            _write = write with { ConfirmedAt = state.Now };
        }
    }

    /// <summary>Ends the allowance, because the election is decided.</summary>
    public void End() => _write = null;

    /// <summary>A write of the term and vote.</summary>
    /// <param name="Mark">Its sequence number.</param>
    /// <param name="At">When it was requested.</param>
    /// <param name="ConfirmedAt">When the journal confirmed it; null until then.</param>
    private readonly record struct Write(JournalMark Mark, TimeSpan At, TimeSpan? ConfirmedAt = null);
}
