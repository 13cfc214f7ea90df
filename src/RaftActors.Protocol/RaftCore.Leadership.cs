namespace RaftActors.Protocol;

// Who may lead.
public sealed partial class RaftCore
{
    /// <summary>How well this member could lead.</summary>
    public Fitness Fitness => _state.Fitness;

    /// <summary>True for a leader that knows of a full disk, and can reach no quorum without one. It should get no commands.</summary>
    public bool LacksDiskSpace => _state.Leadership is { } leadership && DiskQuorum.IsLacking(_state, leadership);

    /// <summary>True for a leader that can reach a voter whose state machine runs.</summary>
    public bool HasSuccessor => _state.Leadership is { } leadership && _succession.Best(leadership, _state.IsHeard) is not null;

    /// <summary>True for a leader with a successor that the other voters could elect without this member's vote.</summary>
    public bool IsReplaceable => _state.Leadership is { } leadership && _succession.IsReplaceable(leadership);

    /// <summary>True for a candidate that has not counted an answer of this member in the present round, and so has to ask again.</summary>
    /// <param name="member">The member.</param>
    public bool AwaitsVoteOf(NodeId member) => _state.Tally?.HasAnswerOf(member) == false;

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
