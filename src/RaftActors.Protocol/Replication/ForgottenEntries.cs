namespace RaftActors.Protocol;

/// <summary>
/// Keeps a member out of elections whose disk is known to be an old copy (<see cref="RaftOptions.Forgotten"/>), until it has caught up with
/// a leader. Regaining the entry that proves the loss is not enough, because the member may have acknowledged later ones too.
/// </summary>
/// <remarks>
/// A member that has caught up holds an entry of its leader's term, and so refuses every candidate of that term or an earlier one. The
/// votes that it has forgotten therefore cannot be cast a second time.
/// </remarks>
internal sealed class ForgottenEntries(RaftState state)
{
    /// <summary>The commit index that was known when this member first accepted an append; null before.</summary>
    private LogIndex? _target;

    /// <summary>The entry that the member is known to have had. Zero if none is known, or a forced recovery has given it up.</summary>
    private EntryId _lost;

    /// <summary>True while the member is known to lack entries that it has acknowledged. It neither votes nor campaigns.</summary>
    public bool Applies { get; private set; }

    /// <summary>The commit index at which the member first had everything that a leader had committed; 0 until then.</summary>
    public LogIndex CaughtUpAt { get; private set; }

    /// <summary>Takes from the options what is known about the log that has just been replayed.</summary>
    public void OnReplayed()
    {
        _lost = state.Options.Forgotten;
        Applies = _lost != EntryId.Zero;
        state.HeardOfCommit(state.Options.KnownCommitted);
    }

    /// <summary>A forced recovery has replaced the end of the history, so the member need only catch up with its new leader.</summary>
    public void OnNewGeneration()
    {
        _lost = EntryId.Zero;
        _target = null;
    }

    /// <summary>Called when an append has been accepted, and has advanced the commit index as far as it can.</summary>
    public void OnAppendAccepted()
    {
        if (CaughtUpAt > LogIndex.Zero || state.CommitIndex == LogIndex.Zero)
        {
            return;
        }

        _target ??= LogIndex.Max(state.KnownCommitted, _lost.Index);

        // A new leader knows what its predecessors have committed only when it has committed an entry of its own.
        bool isLeaderInformed = state.Term >= _lost.Term && state.Log.TermAt(state.CommitIndex) == state.Term;
        if (isLeaderInformed && state.CommitIndex >= _target)
        {
            CaughtUpAt = state.CommitIndex;
            Applies = false;
        }
    }
}
