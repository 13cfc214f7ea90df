namespace RaftActors.Protocol;

/// <summary>
/// Confirms linearizable reads at a leader (read index, thesis section 6.4). A read is safe at the commit index of its arrival once a
/// quorum has answered a message that was sent later, provided that the leader has committed an entry of its own term.
/// </summary>
internal sealed class LeaderReads
{
    private readonly RaftState _state;

    /// <summary>Tells which messages a quorum has answered, and sends the heartbeats that confirm reads.</summary>
    private readonly LeaderReplication _replication;

    public LeaderReads(RaftState state, LeaderReplication replication)
    {
        _state = state;
        _replication = replication;
    }

    /// <summary>
    /// Advances the waiting reads at the end of every step of a leader: gives new ones their read index, answers those that a quorum has
    /// confirmed, and sends a round of heartbeats if one is needed. Reads that arrive during a round share the next one. Appends confirm
    /// reads too, so a busy leader seldom needs a round. Reads wait until the leader has committed an entry of its term. A log-only member
    /// that leads as a caretaker serves no clients, and refuses all.
    /// </summary>
    public void Continue(Leadership leadership)
    {
        ReadQueue reads = leadership.Reads;
        if (leadership.IsCaretaker)
        {
            reads.RefuseAll("the leader is a log-only member and is transferring leadership");
            return;
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.ReadBeforeOwnCommit)
        {
            reads.AssignIndex(_state.CommitIndex, leadership.NextToken);
            reads.Confirm(_replication.ConfirmedToken(leadership));
            if (reads.NeedsRound)
            {
                reads.BeginRound(leadership.NextToken);
                _replication.Sender.SendHeartbeats(leadership);
            }
        }

#endif
        if (reads.Count == 0 || _state.CommitIndex < leadership.NoOp)
        {
            return;
        }

        reads.AssignIndex(_state.CommitIndex, leadership.NextToken);
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.ReadWithoutQuorum)
        {
            reads.Confirm(ulong.MaxValue);
        }

#endif
        reads.Confirm(_replication.ConfirmedToken(leadership));
        if (reads.NeedsRound)
        {
            reads.BeginRound(leadership.NextToken);
            _replication.Sender.SendHeartbeats(leadership);
        }
    }
}
