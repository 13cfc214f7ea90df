namespace RaftActors.Protocol;

// Whether this member should lead, and whether another one could take over.
internal sealed partial class RaftCore
{
    /// <summary>How well this member could serve as leader: fit, impaired or stopped.</summary>
    public Fitness Fitness => _state.Fitness;

    /// <summary>
    /// True for a leader that knows of a full disk, and has no quorum of reachable voters with free space. The caller should refuse new
    /// commands then.
    /// </summary>
    public bool LacksDiskSpace => _state.Leadership is { } leadership && DiskQuorum.IsLacking(_state, leadership);

    /// <summary>True for a leader that can reach another voter whose state machine runs, and so could transfer leadership.</summary>
    public bool HasSuccessor => _state.Leadership is { } leadership && _succession.Best(leadership, _state.IsHeard) is not null;

    /// <summary>
    /// True for a leader with a successor that the other voters could elect without this member's vote. The stream then gets a new leader
    /// even if this one stops.
    /// </summary>
    public bool IsReplaceable => _state.Leadership is { } leadership && _succession.IsReplaceable(leadership);

    /// <summary>
    /// True if this member is campaigning and has no answer from <paramref name="member"/> in the current round, so that the request has to
    /// be repeated.
    /// </summary>
    /// <param name="member">The voter that was asked.</param>
    public bool AwaitsVoteOf(NodeId member) => _state.Tally?.HasAnswerOf(member) == false;

    /// <summary>
    /// Runs after each input of a leader: updates the timing of its own journal writes, and then either begins a leadership transfer
    /// because this member is unfit to lead, or advances the transfer that is in progress.
    /// </summary>
    private void ContinueTransfer(Leadership leadership)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.StoppedLeaderStepsDownAtOnce && _state.Fitness == Fitness.Stopped && leadership.Peers.Length > 0)
        {
            _transfers.HandOver("its state machine has failed");
            return;
        }

#endif
        leadership.Writes.Continue();
        if (!_review.YieldIfUnfit(leadership))
        {
            _transfers.Continue(leadership);
        }
    }
}
