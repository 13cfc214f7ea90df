using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// Leader election (Raft paper section 5.2) with pre-votes (thesis section 9.6). Asking again those that do not answer is
/// the shell's part, see <see cref="Effect.BeginVoteRound"/>.
/// </summary>
internal sealed class ElectionLogic
{
    private const int MaxTurnsWaited = 3;
    private const int MaxDoublings = 3;

    /// <summary>Longest election timeouts that a log-only voter leaves to those that can serve. More than the priorities make anybody wait.</summary>
    private const int CaretakerTimeouts = MaxTurnsWaited + 1;

    private const string Silence = "no contact with a leader for an election timeout";
    private const string Crash = "the leader has closed its connection and refuses a new one";

    private readonly RaftState _state;
    private readonly Failover _failover;
    private readonly RoleTransitions _roles;
    private readonly LeaderReplication _replication;
    private int _turnsWaited;
    private int _silentRounds;
    private bool _hasGivenWay;
    private TimeSpan _startedAt;
    private TimeSpan _stoodAt;
    private NodeId _opener;
    private bool _hasLed;

    public ElectionLogic(RaftState state, RoleTransitions roles, LeaderReplication replication)
    {
        _state = state;
        _failover = new Failover(state);
        _roles = roles;
        _replication = replication;
    }

    /// <summary>The node begins to take part. Nobody can object to the only voter, so it does not wait for a timeout.</summary>
    public void Start()
    {
        // It may have heard a leader a moment before it went down.
        _state.LeaderContactAt = _state.Now;
        _startedAt = _state.Now;
        NodeId first = _state.Options.FirstLeader;
        _opener = first.IsNone || _state.VotedFor.IsNone ? first : _state.VotedFor;
        _roles.StartAsFollower();
        if (MayStand && IsToOpen)
        {
            Campaign("named as the first leader");
        }
        else if (StandsByItself && OtherVoters().IsEmpty)
        {
            Campaign("the only voter");
        }
    }

    /// <summary>The election timer ran out (Raft paper section 5.2, "receives no communication over a period of time").</summary>
    public void OnElectionTimeout()
    {
        if (_state.Role != Role.Follower)
        {
            return;
        }

        bool isWatched = _state.Clock.LeaderAliveAt is { } alive && NodeHeartbeats.IsFresh(_state, alive);
        if (!_state.Clock.IsDue(_state.Now, isWatched))
        {
            ForgetRounds();
            return;
        }

        // With turns, the first voter campaigns so early that the others may still be loyal to the leader.
        if (!_state.Leader.IsNone && _state.Options is { ElectionOrder: not 0, PreVote: true })
        {
            _failover.BeginAfterSilence();
            ForgetRounds();
        }

        TakeTurn(_failover.IsAfterCrash ? Crash : Silence);
    }

    /// <summary>
    /// The leader's process seems to have ended, so this member neither waits for a timeout nor refuses its vote (as in rabbitmq/ra).
    /// If only a link is broken, the voters that still hear the leader refuse the pre-vote.
    /// </summary>
    private void OnLeaderDown()
    {
        TimeSpan wait = _failover.BeginAfterCrash();
        ForgetRounds();
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.VoteAfterCrashIgnoresLease)
        {
            _state.LeaderContactAt -= _state.Options.ElectionTimeoutMin;
        }

#endif
        if (wait == TimeSpan.Zero)
        {
            TakeTurn(Crash);
            return;
        }

        _roles.Follow(NodeId.None, Crash);
        _state.Clock.EndIn(_state.Now, wait);
    }

    private void ForgetRounds() => (_turnsWaited, _silentRounds, _hasGivenWay) = (0, 0, false);

    /// <summary>A wait is over: campaigns, or waits again.</summary>
    private void TakeTurn(string reason)
    {
        if (StandsByItself && IsMyTurn())
        {
            _turnsWaited = 0;
            Campaign(reason);
            return;
        }

        if (MayStandAsCaretaker)
        {
            string member = _state.IsLogOnlyVoter ? "this log-only member" : "this member, whose state machine has stopped,";
            Campaign($"no contact with a leader for a long time, and {member} may be the only one that can be elected");
            return;
        }

        if (!_state.Leader.IsNone)
        {
            _roles.Follow(NodeId.None, reason);
        }

        if (_failover.IsAfterCrash && StandsByItself)
        {
            _state.Clock.EndIn(_state.Now, _failover.Pause);
        }
        else
        {
            _state.Clock.Restart(_state.Now);
        }
    }

    /// <summary>
    /// The way to a leader of a stream at rest is broken: its next word is awaited again, like in any stream.
    /// </summary>
    /// <param name="isDown">Its process seems to have ended.</param>
    public void OnLeaderUnreachable(bool isDown)
    {
        if (_state.Quiescence.End(_state.Now))
        {
            _state.LeaderHeardAt = _state.Now;
            _state.Clock.Restart(_state.Now, ElectionTurns.Of(_state));
        }

        // Without both checks, a campaign would depose a leader that is alive.
        if (isDown && _state.Options is { PreVote: true, CheckQuorum: true, ManualElection: false })
        {
            OnLeaderDown();
        }
    }

    /// <summary>The leader of a stream at rest was not heard for the shortest election timeout. What is left of a random one is waited for.</summary>
    public void OnLeaderSilent()
    {
        if (_state.Quiescence.End(_state.Now))
        {
            _state.Clock.RestartAfterSilence(_state.Now, ElectionTurns.Of(_state));
        }
        else if (_state.Clock.LeaderAliveAt is not null)
        {
            OnElectionTimeout();
        }
    }

    /// <summary>A node heartbeat has spoken for the leader.</summary>
    public void OnLeaderAlive(TimeSpan at)
    {
        _state.Clock.LeaderAliveAt = at;
        if (at > _state.LeaderHeardAt)
        {
            _state.LeaderHeardAt = _state.LeaderContactAt = at;
            _state.Clock.HeardLeader(at);
        }
    }

    /// <summary>A round came to nothing: begin again (Raft paper section 5.2, split votes).</summary>
    public void OnVoteTimeout()
    {
        // Where thousands of streams elect at once, an answer may take longer than a round. Two candidates that have split the votes have
        // heard each other, and part as soon as ever.
        _silentRounds = _state.Tally is { IsSilent: true } ? Math.Min(_silentRounds + 1, MaxDoublings) : 0;
        const string late = "the election timed out";
        if (StandsByItself && _failover.IsOn && _state.Role == Role.PreCandidate)
        {
            _state.Tally = new VoteTally(_state.Membership);
            AskForPreVotes();
        }
        else if (StandsByItself || MayStandAsCaretaker)
        {
            Campaign(late);
        }
        else
        {
            _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, late);
        }
    }

    /// <summary>Somebody wants an election here, now.</summary>
    public void OnAsked()
    {
        if (_state.Role == Role.Follower && MayStand && !LeaseMayBeHeld)
        {
            Campaign("asked to campaign");
        }
    }

    /// <summary>
    /// The leader asks this member to follow it as leader (thesis section 3.10): no pre-vote, and the voters' loyalty to the old leader
    /// does not count.
    /// </summary>
    /// <returns>False when it does not come from the leader.</returns>
    public bool OnTimeoutNow(NodeId from, TimeoutNow request)
    {
        bool isOfLeader = request.Term > _state.Term || (request.Term == _state.Term && (_state.Leader == from || _state.Leader.IsNone));
        if (request.Term >= _state.Term && !isOfLeader)
        {
            return false;
        }

        // A leader that is a full voter is at least as useful as a member that cannot serve, or soon will not.
        bool isOfNoUse = _state.Fitness == Fitness.Stopped && _state.Membership.MayLead(from);
        if (request.Term < _state.Term || _state.Role == Role.Leader || !MayStand || isOfNoUse)
        {
            return true;
        }

        if (request.Term > _state.Term)
        {
            _roles.BecomeFollower(request.Term, from, NodeId.None, $"member {from} leads");
        }

        BecomeCandidate($"leader {from} is transferring leadership to this member", isTransfer: true);
        return true;
    }

    /// <summary>A candidate's vote for itself counts when it is on disk, like everybody's.</summary>
    public void OnDurable()
    {
        bool hasVoted = _state.Role == Role.Candidate && _state.TermMark <= _state.Outbox.Durable;
        if (hasVoted && !_state.Tally!.HasAnswerOf(_state.Self))
        {
            Count(_state.Self, granted: true);
        }
    }

    /// <summary>A member asks for this member's vote.</summary>
    public void OnRequestVote(NodeId from, RequestVote request)
    {
        if (_state.IsJoining)
        {
            Answer(from, request, VoteVerdict.IsJoining);
            return;
        }

        if (IsKnownToBeRemoved(from, request))
        {
            Answer(from, request, VoteVerdict.CandidateIsRemoved);
            return;
        }

        // The word of a stranger is not enough to depose a leader that is alive.
        RequestVote checkedRequest = _state.Membership.Find(from) is null ? request with { Transfer = false } : request;
        Voter voter = new(_state.Term, _state.VotedFor, _state.Log.Last, LeaderIsAlive());
        VoteVerdict verdict = VoteRules.Judge(voter, from, checkedRequest);
        if (verdict == VoteVerdict.Granted && request.LastEntry.Index < _state.KnownCommitted)
        {
            verdict = VoteVerdict.LogIsBehind;
        }

        if (!request.PreVote)
        {
            EnterTerm(from, request, verdict);
        }

        Answer(from, request, verdict);
        if (verdict == VoteVerdict.Granted && request.PreVote && GivesWayTo(from, request))
        {
            _hasGivenWay = true;
            _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, $"member {from} is also campaigning");
        }

        if (verdict == VoteVerdict.Granted && request.PreVote && _state.Role == Role.Follower && _failover.IsAfterCrash)
        {
            // The candidate needs time for its disk. Its request for the real vote ends this wait.
            _state.Clock.EndIn(_state.Now, _state.Clock.Spread(_state.Options.ElectionTimeoutMin / 4));
        }

        // A newer term restarts this member's wait. That counts as a turn, or a preferred member that cannot win would always be first.
        bool hasLostTurn = _state.Term > voter.Term && StandsByItself;
        if (verdict == VoteVerdict.LogIsBehind && !voter.LeaderIsAlive && (MayStandInstead || (hasLostTurn && IsMyTurn())))
        {
            // Long rounds are for members that hear nobody. Two that split this vote must get to part before the candidate tries again.
            (_turnsWaited, _silentRounds) = (0, 0);
            Campaign($"member {from} is campaigning with an outdated log");
        }
    }

    /// <summary>
    /// Two that stand at the same time would only split the votes. One of them waits, once until there is a leader: the other may be heard
    /// and hear nothing itself.
    /// </summary>
    private bool GivesWayTo(NodeId other, RequestVote request) =>
        _state.Role == Role.PreCandidate
        && !_hasGivenWay
        && request.LastEntry.IsAtLeastAsUpToDateAs(_state.Log.Last)
        && (request.LastEntry != _state.Log.Last || other.CompareTo(_state.Self) < 0);

    /// <summary>A voter has answered.</summary>
    public void OnReply(NodeId from, RequestVoteReply reply)
    {
        if (reply.CandidateIsRemoved)
        {
            if (_state.Role is Role.PreCandidate or Role.Candidate && !reply.Granted)
            {
                _state.WasRemoved = true;
                _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, $"member {from} says that this member was removed from the stream");
            }

            return;
        }

        // A pre-vote is granted for a term that neither side need have entered; the voter may be in it already.
        Term known = reply is { PreVote: true, Granted: true } && reply.Term <= reply.RequestTerm ? Term.Zero : reply.Term;
        if (known > _state.Term)
        {
            _roles.BecomeFollower(known, NodeId.None, NodeId.None, $"member {from} has a newer term");
            return;
        }

        bool isOfThisRound = reply.PreVote
            ? _state.Role == Role.PreCandidate && reply.RequestTerm == _state.NextTerm
            : _state.Role == Role.Candidate && reply.RequestTerm == _state.Term;
        if (isOfThisRound)
        {
            Count(from, reply.Granted);
        }
    }

    private void Campaign(string reason)
    {
        if (!_state.Options.PreVote)
        {
            BecomeCandidate(reason);
            return;
        }

        _roles.BecomePreCandidate(reason);
        AskForPreVotes();
    }

    private void AskForPreVotes()
    {
        ImmutableArray<NodeId> others = OtherVoters();
        _state.Clock.StartVoteTimer(_silentRounds);
        if (!others.IsEmpty)
        {
            _state.Emit(new Effect.BeginVoteRound(new RequestVote(_state.NextTerm, _state.Log.Last, PreVote: true) { Joined = _state.Membership.JoinedAt(_state.Self) }, others));
        }

        Count(_state.Self, granted: true);
    }

    /// <summary>Raises the term, votes for itself, and asks the others once that is on disk (Raft paper section 5.2).</summary>
    private void BecomeCandidate(string reason, bool isTransfer = false)
    {
        _roles.BecomeCandidate(reason, isTransfer);
        _stoodAt = _state.Now;
        ImmutableArray<NodeId> others = OtherVoters();
        _state.Clock.StartVoteTimer(_silentRounds);
        if (!others.IsEmpty)
        {
            Effect.BeginVoteRound round = new(new RequestVote(_state.Term, _state.Log.Last, PreVote: false, isTransfer) { Joined = _state.Membership.JoinedAt(_state.Self) }, others);
            _state.Outbox.Hold(_state.TermMark, round, _state.Effects);
        }
    }

    private void Count(NodeId voter, bool granted)
    {
        VoteTally tally = _state.Tally!;
        tally.Record(voter, granted);
        switch (tally.Outcome)
        {
            case QuorumOutcome.Won when _state.Role == Role.PreCandidate:
                BecomeCandidate("won the pre-vote");
                break;

            case QuorumOutcome.Won:
                _hasLed = true;
                _replication.BeginToLead(_state.Now - _stoodAt);
                break;

            case QuorumOutcome.Lost:
                _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, "a quorum rejected its vote request");
                if (_failover.IsOn)
                {
                    _state.Clock.EndIn(_state.Now, _state.Clock.Spread(_failover.Pause));
                }

                break;

            // The round would wait in vain for the vote of the lost leader.
            case var _ when !granted && _failover.IsOn:
                _state.Timers.Start(RaftTimer.Vote, _state.Clock.Spread(_failover.Pause));
                break;
        }
    }

    /// <summary>
    /// A request for a real vote carries a term: a newer one is entered, with the vote in the same write when it is given
    /// (Raft paper sections 5.1 and 5.2). Not when a leader is alive: then the sender is disregarded (thesis section 4.2.3).
    /// </summary>
    private void EnterTerm(NodeId candidate, RequestVote request, VoteVerdict verdict)
    {
        if (verdict == VoteVerdict.Granted && (request.Term > _state.Term || _state.VotedFor.IsNone))
        {
            _roles.BecomeFollower(request.Term, NodeId.None, candidate, $"voted for member {candidate}");
        }
        else if (verdict != VoteVerdict.LeaderIsAlive && request.Term > _state.Term)
        {
            _roles.BecomeFollower(request.Term, NodeId.None, NodeId.None, $"member {candidate} has a newer term");
        }
    }

    /// <summary>
    /// Leader stickiness (thesis sections 4.2.3 and 6.4.1): who has heard a leader within the shortest election timeout does
    /// not help to depose it. A leader that checks its quorum steps down by itself when it is out of touch.
    /// </summary>
    private bool LeaderIsAlive() => LeaseMayBeHeld || _state.Role switch
    {
        Role.Leader => _state.Options.CheckQuorum,
        Role.Follower => !_state.Leader.IsNone && (_state.Quiescence.IsOn || _state.Now - _state.LeaderHeardAt < _state.Options.ElectionTimeoutMin),
        _ => false,
    };

    /// <summary>
    /// A leader may rely on it that this member helps nobody to take over leadership yet. Entering a newer term, or a restart, does not
    /// change that; only a leader's own wish does.
    /// </summary>
    private bool LeaseMayBeHeld => _state.Options.LeaseReads && _state.Role != Role.Leader && _state.Now - _state.LeaderContactAt < _state.Options.ElectionTimeoutMin;

    private bool CanServe => _state.CanServe;

    private bool StandsByItself => MayStand && CanServe && (!_state.Options.ManualElection || IsToOpen);

    /// <summary>Nobody has ever led the stream, as far as this member knows.</summary>
    private bool IsFirstStart => _state.Term == Term.Zero && _state.Log.Last == EntryId.Zero;

    /// <summary>See <see cref="RaftOptions.FirstLeader"/>. Who led last has voted for itself, and the others mostly for it too.</summary>
    private bool IsToOpen =>
        _opener == _state.Self
        && !_hasLed
        && _state.LeaderContactAt == _startedAt
        && (IsFirstStart || _state.Options.ManualElection);

    private bool MayStand => _state.MayCampaign && !_state.WasRemoved && !_state.IsJoining && _state.Log.Last.Index >= _state.KnownCommitted;

    /// <summary>
    /// A candidate that is refused for its log restarts its wait. This member has what it lacks and no leader either; waiting for its own
    /// timer as well would only keep the stream without one. A member that others are preferred to still waits for its turn, unless it
    /// cannot serve and so will transfer leadership anyway.
    /// </summary>
    private bool MayStandInstead =>
        _state.Role == Role.Follower && !_state.Options.ManualElection && !_state.IsImpaired
        && (MayStand
            ? Preferred() == 0 || !CanServe || _failover.IsAfterCrash
            : _failover.IsOn && _state is { IsLogOnlyVoter: true, WasRemoved: false, IsJoining: false });

    /// <summary>
    /// A voter that cannot serve may hold entries that the others lack (<see cref="RaftState.IsLogOnlyVoter"/>). It votes and is elected by
    /// the usual rules, but campaigns last.
    /// </summary>
    private bool MayStandAsCaretaker
    {
        get
        {
            TimeSpan last = _state.LedUntil > _state.LeaderContactAt ? _state.LedUntil : _state.LeaderContactAt;
            last = _state.Quiescence.EndedAt > last ? _state.Quiescence.EndedAt : last;
            return (_state.IsLogOnlyVoter || (MayStand && !CanServe))
                && _state is { WasRemoved: false, IsJoining: false, Options.ManualElection: false }
                && _state.Now - last >= CaretakerTimeouts * _state.Options.ElectionTimeoutMax;
        }
    }

    private void Answer(NodeId candidate, RequestVote request, VoteVerdict verdict)
    {
        bool isRemoved = verdict == VoteVerdict.CandidateIsRemoved;
        RequestVoteReply reply = new(_state.Term, request.Term, request.PreVote, verdict == VoteVerdict.Granted, isRemoved);
        _state.Promise(JournalMark.Zero, candidate, reply);
    }

    /// <summary>
    /// The candidate is not of the stream any more: a membership without it is committed, and this member has all that it has. Nobody needs it
    /// to lead; telling it spares everybody its elections (thesis section 4.2.3).
    /// </summary>
    private bool IsKnownToBeRemoved(NodeId candidate, RequestVote request)
    {
        (EntryId entry, StreamMembership membership) = _state.Memberships.At(_state.CommitIndex);
        return entry != EntryId.Zero
            && membership.Find(candidate) is null
            && _state.Membership.Find(candidate) is null
            && _state.Log.Last.IsAtLeastAsUpToDateAs(request.LastEntry);
    }

    /// <summary>
    /// Voters that are wanted more as leaders try first: this one lets as many election timeouts pass as there are higher priorities, at most three. A timeout that
    /// passes lowers the bar, so a wanted member that is gone keeps nobody from leading for long (braft, NuRaft: priority decay).
    /// </summary>
    /// <remarks>
    /// A state machine that is still busy an election timeout after the leader fell silent is far behind. Its member goes last, as does one
    /// that could not read its storage, has a slow disk or is shutting down. After a crash, the turns have covered the priorities.
    /// </remarks>
    private bool IsMyTurn()
    {
        bool goesLast = _state.AppliedIndex < _state.HandedOver || _state.IsImpaired || _state.HasSlowDisk || _state.IsShuttingDown;
        return _failover.IsAfterCrash
            ? !goesLast || _failover.HaveAllTried
            : _turnsWaited++ >= Math.Min(goesLast ? PrioritiesAbove(int.MinValue) : Preferred(), MaxTurnsWaited);
    }

    /// <summary>How many priorities there are above this member's.</summary>
    private int Preferred()
    {
        NodeId first = _state.Options.FirstLeader;
        if (IsFirstStart && !first.IsNone && _state.Membership.IsVoter(first))
        {
            return first == _state.Self ? 0 : MaxTurnsWaited;
        }

        return PrioritiesAbove(_state.Membership.Find(_state.Self)?.Priority ?? 0);
    }

    private int PrioritiesAbove(int priority) => _state.Membership.Members
        .Where(m => m.Kind == MemberKind.Voter && m.Id != _state.Self && m.Id != _failover.Lost && m.Priority > priority)
        .Select(m => m.Priority).Distinct().Count();

    private ImmutableArray<NodeId> OtherVoters() =>
        [.. _state.Membership.Peers(_state.Self).Where(_state.Membership.IsVoter)];
}
