namespace RaftActors.Protocol;

/// <summary>
/// The role changes of figure 4 of the Raft paper, plus the pre-candidate (thesis section 9.6). Each asserts its preconditions, cleans up
/// after the previous role, and reports the change to the runtime.
/// </summary>
internal sealed class RoleTransitions
{
    private readonly RaftState _state;

    /// <summary>The reads that this member has forwarded to its leader. They are refused when the leader changes.</summary>
    private readonly ForwardedReads _forwardedReads;

    public RoleTransitions(RaftState state, ForwardedReads forwardedReads)
    {
        _state = state;
        _forwardedReads = forwardedReads;
    }

    /// <summary>Makes a member that has just started a follower without a known leader, and starts its election timer.</summary>
    public void StartAsFollower() => Enter(Role.Follower, NodeId.None, "started");

    /// <summary>
    /// Makes this member a follower, from any role: after it has seen a newer term or this term's leader, or has lost an election (Raft
    /// paper sections 5.1 and 5.2). A new term or vote is persisted.
    /// </summary>
    /// <param name="term">The term to follow in; not older than the current one.</param>
    /// <param name="leader">The leader of that term; none if it is not known.</param>
    /// <param name="vote">The vote to persist together with the term; none to cast no vote now.</param>
    /// <param name="reason">The reason, for the log.</param>
    public void BecomeFollower(Term term, NodeId leader, NodeId vote, string reason)
    {
        Invariant.That(term >= _state.Term, "A member would go back to an older term.");
        Invariant.That(leader != _state.Self, "A member would follow itself.");
        if (term > _state.Term || !vote.IsNone)
        {
            _state.Persist(_state.TermState with { Term = term, VotedFor = vote });
            _state.DiskAllowance.Begin();
        }

        // A leader that is replaced by its own transfer reports why it began the transfer.
        string? transferReason = _state.Leadership?.Transfer is { IsAsked: true } transfer ? transfer.Reason : null;
        Enter(Role.Follower, leader, transferReason ?? reason);
    }

    /// <summary>
    /// Becomes a follower if a message carries a newer term than this member's (Raft paper, figure 2, rules for all servers).
    /// </summary>
    /// <returns>True if the term was newer, and this member has entered it.</returns>
    public bool FollowNewerTerm(NodeId from, Term term)
    {
        if (term <= _state.Term)
        {
            return false;
        }

        BecomeFollower(term, NodeId.None, NodeId.None, $"member {from} has a newer term");
        return true;
    }

    /// <summary>
    /// Makes this member a pre-candidate with an empty tally, without changing its term (thesis section 9.6). It comes from the follower
    /// role, or from a round that has timed out.
    /// </summary>
    public void BecomePreCandidate(string reason)
    {
        Invariant.That(_state.Role != Role.Leader, "A leader does not campaign.");
        Enter(Role.PreCandidate, NodeId.None, reason);
        _state.Tally = new VoteTally(_state.Membership);
    }

    /// <summary>
    /// Makes this member a candidate: persists a new term with a vote for itself (Raft paper section 5.2). That vote counts only when it is
    /// on disk.
    /// </summary>
    /// <param name="reason">The reason, for the log.</param>
    /// <param name="isTransfer">True when the leader has asked for it, which takes the place of the pre-vote (thesis section 3.10).</param>
    public void BecomeCandidate(string reason, bool isTransfer = false)
    {
        Invariant.That(
            _state.Role == Role.PreCandidate || !_state.Options.PreVote || isTransfer,
            "A candidate must have won its pre-vote.");
        Invariant.That(_state.Role != Role.Leader, "A leader does not campaign.");
        _state.Persist(_state.TermState with { Term = _state.NextTerm, VotedFor = _state.Self });
        _state.DiskAllowance.Begin();
        Enter(Role.Candidate, NodeId.None, reason);
        _state.Tally = new VoteTally(_state.Membership);
    }

    /// <summary>
    /// Makes a candidate the leader. It must have a quorum of votes of this term, and its own vote on disk (Raft paper section 5.2).
    /// </summary>
    public void BecomeLeader()
    {
        Invariant.That(
            _state is { Role: Role.Candidate, Tally.Outcome: QuorumOutcome.Won },
            "Only a candidate with a quorum of votes leads.");
        Invariant.That(_state.VotedFor == _state.Self && _state.TermMark <= _state.Outbox.Durable, "A leader's own vote must be on disk.");
        Enter(Role.Leader, _state.Self, "elected");
    }

    /// <summary>
    /// Changes the leader that a follower knows, within the current term. <see cref="NodeId.None"/> means that it has given its leader up.
    /// </summary>
    public void Follow(NodeId leader, string reason)
    {
        Invariant.That(_state.Role == Role.Follower, "Only a follower follows.");
        SetLeader(leader);

        // The member's part of the range of election timeouts depends on who leads, so the timeout is drawn again.
        ElectionTurn turn = leader.IsNone ? ElectionTurn.Any : ElectionTurns.Of(_state);
        if (turn != ElectionTurn.Any)
        {
            _state.Clock.Restart(_state.Now, turn);
        }

        Announce(reason);
    }

    /// <summary>
    /// Performs the common part of every role change: ends quiescence and the previous role, sets the new role and leader, starts a
    /// follower's election timer, and reports the change.
    /// </summary>
    private void Enter(Role role, NodeId leader, string reason)
    {
        _state.Quiescence.End(_state.Now);
        bool wasElecting = _state.Tally is not null;
        Leave(_state.Role, role);
        _state.Role = role;
        SetLeader(leader);
        if (role == Role.Follower)
        {
            // After a lost election the timeout is fully random, because the first member in the order may be the one that cannot win.
            _state.Clock.Restart(_state.Now, wasElecting && leader.IsNone ? ElectionTurn.Any : ElectionTurns.Of(_state));
        }

        Announce(reason);
    }

    /// <summary>Reports the current role, term and leader to the runtime.</summary>
    private void Announce(string reason) =>
        _state.Emit(new Effect.RoleChanged(_state.Role, _state.Term, _state.Leader, reason));

    /// <summary>
    /// Cleans up after the role that is left: stops its timers, ends a candidate's vote round, and answers a leader's pending reads,
    /// membership change and transfer.
    /// </summary>
    private void Leave(Role left, Role entered)
    {
        switch (left)
        {
            case Role.Follower when entered != Role.Follower:
                _state.Clock.Stop();
                break;

            case Role.PreCandidate or Role.Candidate:
                _state.Tally = null;
                _state.Outbox.CancelRound();
                _state.Clock.StopVoteTimer();
                _state.Emit(new Effect.EndVoteRound());
                break;

            case Role.Leader:
                _state.LedUntil = _state.Now;
                _state.Timers.Stop(RaftTimer.Heartbeat);
                _state.Timers.Stop(RaftTimer.StepDown);
                _state.Timers.Stop(RaftTimer.Spared);
                _state.Leadership?.Reads.RefuseAll("the leader stepped down");
                _state.Leadership?.EndPendingRequests(_state);
                _state.Leadership = null;
                break;
        }
    }

    /// <summary>
    /// Sets the known leader, and counts it as heard now. If the leader changes, the reads that were forwarded to the previous one are
    /// refused, so that their clients can retry. A known leader means that the election is over.
    /// </summary>
    private void SetLeader(NodeId leader)
    {
        if (leader != _state.Leader)
        {
            _state.Leader = leader;
            _forwardedReads.RefuseAll("the leader changed");
        }

        if (!leader.IsNone)
        {
            _state.DiskAllowance.End();
        }

        _state.LeaderHeardAt = _state.Now;
    }
}
