using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// Leader election (Raft paper section 5.2) with pre-votes (thesis section 9.6): decides when this member campaigns, counts its votes, and
/// answers other candidates. The runtime repeats unanswered vote requests, see <see cref="Effect.BeginVoteRound"/>.
/// </summary>
/// <remarks>
/// One long class, because a member's answers to candidates and its own campaigns affect each other: it yields to a better candidate, and
/// may campaign in place of an outdated one.
/// </remarks>
internal sealed class ElectionLogic
{
    /// <summary>The most election timeouts that a voter lets pass so that voters with a higher priority can campaign first.</summary>
    private const int MaxTurnsWaited = 3;

    /// <summary>How often the timeout of a vote round is doubled at most, when round after round gets no answer.</summary>
    private const int MaxDoublings = 3;

    /// <summary>
    /// How many maximum election timeouts a voter that cannot serve clients waits before it campaigns. Such a voter (log-only, or with a
    /// stopped state machine) leads only as a caretaker, until another can. The wait is longer than priorities make any voter wait, so all
    /// that can serve try first.
    /// </summary>
    private const int CaretakerTimeouts = MaxTurnsWaited + 1;

    /// <summary>The logged reason for giving a leader up after an election timeout.</summary>
    private const string TimeoutReason = "no contact with a leader for an election timeout";

    /// <summary>The logged reason for giving a leader up at once, because its process seems to have ended.</summary>
    private const string CrashReason = "the leader has closed its connection and refuses a new one";

    private readonly RaftState _state;

    /// <summary>Tracks the short period after the loss of a leader, in which refused campaigns are repeated quickly.</summary>
    private readonly Failover _failover;

    private readonly RoleTransitions _roles;

    /// <summary>Starts replicating when this member has won an election.</summary>
    private readonly LeaderReplication _replication;

    /// <summary>
    /// The election timeouts that this member has let pass so that voters with a higher priority can campaign first. It is reset when the
    /// wait is over and the member campaigns, or when it has a leader.
    /// </summary>
    private int _turnsWaited;

    /// <summary>
    /// The number of consecutive vote rounds that no peer has answered, up to <see cref="MaxDoublings"/>. Each doubles the timeout of the
    /// next round.
    /// </summary>
    private int _unansweredRounds;

    /// <summary>
    /// True if this member has withdrawn in favor of a simultaneous pre-candidate since it last had a leader. Withdrawing avoids a split
    /// vote. It does so only once, because the rival may be unable to win.
    /// </summary>
    private bool _hasYielded;

    /// <summary>
    /// When this member started. As long as <see cref="RaftState.LeaderContactAt"/> equals it, no leader has been heard since, which is a
    /// condition for campaigning as the designated first leader.
    /// </summary>
    private TimeSpan _startedAt;

    /// <summary>When this member last became a candidate. A new leader derives from it how long its votes took.</summary>
    private TimeSpan _candidateSince;

    /// <summary>
    /// The member that is to campaign at once after a start: <see cref="RaftOptions.FirstLeader"/>, or the one that this member last voted
    /// for if there is a stored vote. None if no first leader is configured.
    /// </summary>
    private NodeId _firstLeader;

    /// <summary>
    /// True once this member has won an election since it started. From then on, being the designated first leader
    /// (<see cref="RaftOptions.FirstLeader"/>) no longer makes it campaign unasked when elections are manual.
    /// </summary>
    private bool _hasLed;

    public ElectionLogic(RaftState state, RoleTransitions roles, LeaderReplication replication)
    {
        _state = state;
        _failover = new Failover(state);
        _roles = roles;
        _replication = replication;
    }

    /// <summary>
    /// Starts the member as a follower. It campaigns at once if it is the designated first leader, or the only voter, to which nobody can
    /// object.
    /// </summary>
    public void Start()
    {
        // This member may have heard a leader just before it went down, and that leader's lease may still rely on it.
        _state.LeaderContactAt = _state.Now;
        _startedAt = _state.Now;
        NodeId first = _state.Options.FirstLeader;
        _firstLeader = first.IsNone || _state.VotedFor.IsNone ? first : _state.VotedFor;
        _roles.StartAsFollower();
        if (IsEligible && IsDesignatedFirstLeader)
        {
            Campaign("named as the first leader");
        }
        else if (CampaignsAutomatically && OtherVoters().IsEmpty)
        {
            Campaign("the only voter");
        }
    }

    /// <summary>
    /// Handles a follower's election timer (Raft paper section 5.2). If the leader was heard meanwhile, the timer is only set again.
    /// Otherwise the follower gives the leader up, and campaigns, unless it may not, or lets voters with a higher priority try first. It
    /// does nothing in any other role.
    /// </summary>
    public void OnElectionTimeout()
    {
        if (_state.Role != Role.Follower)
        {
            return;
        }

        bool reliesOnNodeHeartbeats = _state.Clock.LeaderAliveAt is { } alive && NodeHeartbeats.IsFresh(_state, alive);
        if (!_state.Clock.IsDue(_state.Now, reliesOnNodeHeartbeats))
        {
            ResetAttempts();
            return;
        }

        // The election for which this member has stored its term or vote may still be waiting for the other disks.
        if (_state.DiskAllowance.IsRunning)
        {
            _state.Clock.Restart(_state.Now);
            return;
        }

        // With staggered timeouts, the first voter campaigns so early that the others may still refuse it because of the old leader.
        if (!_state.Leader.IsNone && _state.Options is { ElectionOrder: not 0, PreVote: true })
        {
            _failover.BeginAfterSilence();
            ResetAttempts();
        }

        CampaignOrWait(_failover.IsAfterCrash ? CrashReason : TimeoutReason);
    }

    /// <summary>
    /// Gives the leader up without waiting for an election timeout, because its process seems to have ended (as in rabbitmq/ra). The voters
    /// campaign one after another, this one now or after a short wait. It no longer refuses its vote on that leader's behalf, except while
    /// a read lease may rely on it. If only a link is broken, the voters that still hear the leader refuse the pre-vote.
    /// </summary>
    private void OnLeaderDown()
    {
        TimeSpan wait = _failover.BeginAfterCrash();
        ResetAttempts();
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.VoteAfterCrashIgnoresLease)
        {
            _state.LeaderContactAt -= _state.Options.ElectionTimeoutMin;
        }

#endif
        if (wait == TimeSpan.Zero)
        {
            CampaignOrWait(CrashReason);
            return;
        }

        _roles.Follow(NodeId.None, CrashReason);
        _state.Clock.ExpireIn(_state.Now, wait);
    }

    /// <summary>
    /// Resets what earlier attempts at an election have left: the count of timeouts left to voters with a higher priority, the backoff of
    /// vote rounds, and having yielded to a rival. Called when the leader turns out to be alive, or has just been lost.
    /// </summary>
    private void ResetAttempts()
    {
        _turnsWaited = 0;
        _unansweredRounds = 0;
        _hasYielded = false;
    }

    /// <summary>
    /// Acts on the end of a follower's wait for a leader. The member campaigns if it may, and has left preferred voters enough time to try
    /// first. A voter that cannot serve clients campaigns only after a long time without a leader, to lead as a caretaker until another
    /// can. Otherwise the member forgets the leader and waits again.
    /// </summary>
    private void CampaignOrWait(string reason)
    {
        if (CampaignsAutomatically && TryTakeTurn())
        {
            _turnsWaited = 0;
            Campaign(reason);
            return;
        }

        if (MayCampaignAsCaretaker)
        {
            string member = _state.IsLogOnlyVoter ? "this log-only member" : "this member, whose state machine has stopped,";
            Campaign($"no contact with a leader for a long time, and {member} may be the only one that can be elected");
            return;
        }

        if (!_state.Leader.IsNone)
        {
            _roles.Follow(NodeId.None, reason);
        }

        if (_failover.IsAfterCrash && CampaignsAutomatically)
        {
            _state.Clock.ExpireIn(_state.Now, _failover.RetryDelay);
        }
        else
        {
            _state.Clock.Restart(_state.Now);
        }
    }

    /// <summary>
    /// Handles a broken connection to the leader. A quiesced follower wakes up and starts its election timer. If the leader seems to have
    /// crashed, the follower gives it up at once, provided that pre-vote and check-quorum are on and elections are automatic.
    /// </summary>
    /// <param name="isDown">True if the leader's process seems to have ended.</param>
    public void OnLeaderUnreachable(bool isDown)
    {
        if (_state.Quiescence.End(_state.Now))
        {
            _state.LeaderHeardAt = _state.Now;
            _state.Clock.Restart(_state.Now, ElectionTurns.Of(_state));
        }

        // Without both pre-vote and check-quorum, a campaign would depose a leader that is alive.
        if (isDown && _state.Options is { PreVote: true, CheckQuorum: true, ManualElection: false })
        {
            OnLeaderDown();
        }
    }

    /// <summary>
    /// Handles the report that node heartbeats (one heartbeat for all streams of a node) have not named the leader for the minimum election
    /// timeout. A quiesced follower wakes up and waits for the rest of a random timeout. One that has relied on node heartbeats checks its
    /// election timeout now.
    /// </summary>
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

    /// <summary>
    /// Counts a node heartbeat (one heartbeat for all streams of a node) as contact with the leader at the time <paramref name="at"/>,
    /// which postpones this follower's election timeout.
    /// </summary>
    public void OnLeaderAlive(TimeSpan at)
    {
        _state.Clock.LeaderAliveAt = at;
        if (at > _state.LeaderHeardAt)
        {
            _state.LeaderContactAt = at;
            _state.LeaderHeardAt = at;
            _state.Clock.HeardLeader(at);
        }
    }

    /// <summary>
    /// Handles a round of votes or pre-votes that has timed out undecided (Raft paper section 5.2, split votes). The member starts another
    /// round, or becomes a follower if it may no longer campaign by itself. A candidate with a slow disk first gives the voters that have
    /// not answered the time to write their votes.
    /// </summary>
    public void OnVoteTimeout()
    {
        if (_state.Role == Role.Candidate && _state.DiskAllowance.IsRunning && AwaitsVote())
        {
            _state.Clock.StartVoteTimer(silentRounds: 0);
            return;
        }

        // Back off only if nobody answered: when thousands of streams elect at once, an answer may take longer than a round. Candidates
        // that have split the votes did hear each other, and retry after the usual random timeout.
        _unansweredRounds = _state.Tally is { IsSilent: true } ? Math.Min(_unansweredRounds + 1, MaxDoublings) : 0;
        const string reason = "the election timed out";
        if (CampaignsAutomatically && _failover.IsActive && _state.Role == Role.PreCandidate)
        {
            _state.Tally = new VoteTally(_state.Membership);
            AskForPreVotes();
        }
        else if (CampaignsAutomatically || MayCampaignAsCaretaker)
        {
            Campaign(reason);
        }
        else
        {
            _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, reason);
        }
    }

    /// <summary>True if a voter other than the lost leader has yet to answer this candidate, which counts as a voter itself.</summary>
    private bool AwaitsVote() => OtherVoters().Add(_state.Self).Any(id => id != _failover.MissingLeader && !_state.Tally!.HasAnswerOf(id));

    /// <summary>
    /// Campaigns without waiting for a timeout, for example at an operator's request. It does nothing if this member leads or campaigns
    /// already, may not lead, or a leader's read lease may rely on it. Voters that still hear a leader refuse the campaign.
    /// </summary>
    public void OnCampaignRequested()
    {
        if (_state.Role == Role.Follower && IsEligible && !LeaseMayBeHeld)
        {
            Campaign("asked to campaign");
        }
    }

    /// <summary>
    /// Handles a leader's request to take over leadership (thesis section 3.10). The member becomes a candidate without a pre-vote, and the
    /// voters grant their votes although they have a leader. The request is ignored if it is stale, or this member should not lead.
    /// </summary>
    /// <returns>False if the request is invalid, because another member leads its term.</returns>
    public bool OnTimeoutNow(NodeId from, TimeoutNow request)
    {
        if (request.Term < _state.Term)
        {
            return true;
        }

        if (request.Term == _state.Term && !_state.Leader.IsNone && _state.Leader != from)
        {
            return false;
        }

        // A leader that is a full voter is at least as useful as a member that cannot serve, or soon will not.
        bool isOfNoUse = _state.Fitness == Fitness.Stopped && _state.Membership.MayLead(from);
        if (_state.Role == Role.Leader || !IsEligible || isOfNoUse)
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

    /// <summary>
    /// Counts a candidate's vote for itself once the journal has confirmed it. Like any vote, it counts only when it is on disk.
    /// </summary>
    public void OnDurable()
    {
        _state.DiskAllowance.OnDurable();
        bool hasVoted = _state.Role == Role.Candidate && _state.TermMark <= _state.Outbox.Durable;
        if (hasVoted && !_state.Tally!.HasAnswerOf(_state.Self))
        {
            CountVote(_state.Self, granted: true);
        }
    }

    /// <summary>
    /// Answers a request for a vote or a pre-vote by the <see cref="VoteRules"/>. For a real vote, a newer term and the vote are persisted
    /// before the answer leaves. Afterwards this member may yield to the candidate, or campaign in its place if the candidate's log is
    /// outdated.
    /// </summary>
    public void OnRequestVote(NodeId from, RequestVote request)
    {
        if (_state.IsJoining)
        {
            SendReply(from, request, VoteVerdict.IsJoining);
            return;
        }

        if (IsKnownToBeRemoved(from, request))
        {
            SendReply(from, request, VoteVerdict.CandidateIsRemoved);
            return;
        }

        // A refusal would wait for the slow write, and then overtake this candidate's own request. The peer would store the new term
        // first and its vote after that, which costs the election another write. The peer repeats its request anyway.
        if (request.PreVote && _state.Role == Role.Candidate && _state.TermMark > _state.Outbox.Durable && _state.DiskAllowance.IsRunning)
        {
            return;
        }

        Voter voter = new(_state.Term, _state.VotedFor, _state.Log.Last, LeaderIsAlive());
        VoteVerdict verdict = Judge(voter, from, request);
        if (!request.PreVote)
        {
            EnterTerm(from, request, verdict);
        }

        SendReply(from, request, verdict);
        if (verdict == VoteVerdict.Granted && request.PreVote)
        {
            OnPreVoteGranted(from, request);
        }
        else if (verdict == VoteVerdict.LogIsBehind && !voter.LeaderIsAlive)
        {
            OnOutdatedCandidate(from, termBefore: voter.Term);
        }
    }

    /// <summary>
    /// Applies the <see cref="VoteRules"/> with two additions. A non-member's claim of a leadership transfer is not believed, so it cannot
    /// depose a live leader. And a candidate whose log ends before a known commit index is refused.
    /// </summary>
    private VoteVerdict Judge(in Voter voter, NodeId candidate, RequestVote request)
    {
        RequestVote checkedRequest = _state.Membership.Find(candidate) is null ? request with { Transfer = false } : request;
        VoteVerdict verdict = VoteRules.Judge(voter, candidate, checkedRequest);
        bool lacksCommittedEntries = request.LastEntry.Index < _state.KnownCommitted;
        return verdict == VoteVerdict.Granted && lacksCommittedEntries ? VoteVerdict.LogIsBehind : verdict;
    }

    /// <summary>
    /// Keeps this member from competing with a candidate that it has just granted a pre-vote. It may withdraw its own campaign, and after a
    /// leader's crash it postpones the start of its own, so that the candidate has time to win.
    /// </summary>
    private void OnPreVoteGranted(NodeId candidate, RequestVote request)
    {
        if (ShouldYieldTo(candidate, request))
        {
            _hasYielded = true;
            _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, $"member {candidate} is also campaigning");
        }

        if (_state.Role == Role.Follower && _failover.IsAfterCrash)
        {
            // The candidate needs time to persist its term. Its request for the real vote ends this wait.
            _state.Clock.ExpireIn(_state.Now, _state.Clock.WithJitter(_state.Options.ElectionTimeoutMin / 4));
        }
    }

    /// <summary>
    /// Campaigns at once in place of a candidate that was refused for its outdated log, unless this member has to wait for others. There is
    /// no live leader, so waiting for its own timer would only prolong the outage.
    /// </summary>
    /// <param name="candidate">The refused candidate.</param>
    /// <param name="termBefore">This member's term before it handled the request.</param>
    private void OnOutdatedCandidate(NodeId candidate, Term termBefore)
    {
        // A newer term restarts this member's wait. That counts as a turn, or a preferred member that cannot win would always be first.
        bool hasLostTurn = _state.Term > termBefore && CampaignsAutomatically;
        if (MayCampaignInstead || (hasLostTurn && TryTakeTurn()))
        {
            // The backoff is for members that hear nobody. Two that split this vote must retry before the outdated candidate does.
            _turnsWaited = 0;
            _unansweredRounds = 0;
            Campaign($"member {candidate} is campaigning with an outdated log");
        }
    }

    /// <summary>
    /// True if this pre-candidate should withdraw in favor of another one, so that they do not split the votes. The better log wins, and
    /// the lower ID if the logs are equal. A member yields only once until there is a leader, because the rival may be able to send but not
    /// to receive.
    /// </summary>
    private bool ShouldYieldTo(NodeId other, RequestVote request) =>
        _state.Role == Role.PreCandidate
        && !_hasYielded
        && request.LastEntry.IsAtLeastAsUpToDateAs(_state.Log.Last)
        && (request.LastEntry != _state.Log.Last || other.CompareTo(_state.Self) < 0);

    /// <summary>
    /// Handles a voter's answer, and counts it if it belongs to the current round. This member becomes a follower instead if the answer
    /// shows a newer term, or says that it was removed from the stream.
    /// </summary>
    public void OnReply(NodeId from, RequestVoteReply reply)
    {
        if (reply.CandidateIsRemoved)
        {
            if (_state.Role is Role.PreCandidate or Role.Candidate && !reply.Granted)
            {
                _state.WasRemoved = true;
                string reason = $"member {from} says that this member was removed from the stream";
                _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, reason);
            }

            return;
        }

        // A voter that grants a pre-vote may have entered the requested term already. That is no reason to give the campaign up.
        bool isGrantedPreVote = reply is { PreVote: true, Granted: true } && reply.Term <= reply.RequestTerm;
        if (!isGrantedPreVote && reply.Term > _state.Term)
        {
            _roles.BecomeFollower(reply.Term, NodeId.None, NodeId.None, $"member {from} has a newer term");
            return;
        }

        bool isOfThisRound = reply.PreVote
            ? _state.Role == Role.PreCandidate && reply.RequestTerm == _state.NextTerm
            : _state.Role == Role.Candidate && reply.RequestTerm == _state.Term;
        if (isOfThisRound)
        {
            CountVote(from, reply.Granted);
        }
    }

    /// <summary>Starts an election: with a round of pre-votes, or directly as a candidate if pre-votes are disabled.</summary>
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

    /// <summary>
    /// Starts a round of pre-votes for the next term, and counts this member's own. Nothing is persisted, so the requests leave at once.
    /// </summary>
    private void AskForPreVotes()
    {
        ImmutableArray<NodeId> others = OtherVoters();
        _state.Clock.StartVoteTimer(_unansweredRounds);
        if (!others.IsEmpty)
        {
            RequestVote request = new(_state.NextTerm, _state.Log.Last, PreVote: true) { Joined = _state.Membership.JoinedAt(_state.Self) };
            _state.Emit(new Effect.BeginVoteRound(request, others));
        }

        CountVote(_state.Self, granted: true);
    }

    /// <summary>
    /// Enters a new term with a vote for this member, and requests the other votes once both are on disk (Raft paper section 5.2).
    /// </summary>
    private void BecomeCandidate(string reason, bool isTransfer = false)
    {
        _roles.BecomeCandidate(reason, isTransfer);
        _candidateSince = _state.Now;
        ImmutableArray<NodeId> others = OtherVoters();
        _state.Clock.StartVoteTimer(_unansweredRounds);
        if (!others.IsEmpty)
        {
            RequestVote request = new(_state.Term, _state.Log.Last, PreVote: false, isTransfer)
            {
                Joined = _state.Membership.JoinedAt(_state.Self),
            };
            _state.Outbox.Hold(_state.TermMark, new Effect.BeginVoteRound(request, others), _state.Effects);
        }
    }

    /// <summary>
    /// Records one voter's answer, and acts on the outcome of the round. A won pre-vote makes this member a candidate, a won vote the
    /// leader, and a lost round a follower. Just after the loss of a leader, a refusal also schedules a quick retry.
    /// </summary>
    private void CountVote(NodeId voter, bool granted)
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
                _replication.BeginToLead(_state.Now - _candidateSince);
                break;

            case QuorumOutcome.Lost:
                _state.DiskAllowance.End();
                _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, "a quorum rejected its vote request");
                if (_failover.IsActive)
                {
                    _state.Clock.ExpireIn(_state.Now, _state.Clock.WithJitter(_failover.RetryDelay));
                }

                break;

            // The round could be decided only by the vote of the lost leader, so it is cut short.
            case QuorumOutcome.Pending when !granted && _failover.IsActive:
                _state.Timers.Start(RaftTimer.Vote, _state.Clock.WithJitter(_failover.RetryDelay));
                break;
        }
    }

    /// <summary>
    /// Persists what a request for a real vote changes: its term if that is newer, and the vote in the same write if it is granted (Raft
    /// paper sections 5.1 and 5.2). A request that was refused because a leader is alive changes nothing (thesis section 4.2.3).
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
    /// True if this member refuses votes because it believes a leader to be alive (leader stickiness, thesis sections 4.2.3 and 6.4.1). A
    /// follower does so if it is quiesced, or has heard its leader within the minimum election timeout. A leader does so if it checks its
    /// quorum, because it then steps down by itself when it is cut off. It is also true while a lease may rely on this member.
    /// </summary>
    private bool LeaderIsAlive()
    {
        if (LeaseMayBeHeld)
        {
            return true;
        }

        if (_state.Role == Role.Leader)
        {
            return _state.Options.CheckQuorum;
        }

        bool hasLeader = _state.Role == Role.Follower && !_state.Leader.IsNone;
        return hasLeader && (_state.Quiescence.IsOn || _state.Now - _state.LeaderHeardAt < _state.Options.ElectionTimeoutMin);
    }

    /// <summary>
    /// True while a leader's read lease may rely on this member not helping to elect another one: for the minimum election timeout after
    /// the last contact. A newer term or a restart does not end that. Only a transfer by the leader itself overrides it.
    /// </summary>
    private bool LeaseMayBeHeld =>
        _state.Options.LeaseReads && _state.Role != Role.Leader && _state.Now - _state.LeaderContactAt < _state.Options.ElectionTimeoutMin;

    /// <summary>True if this member could serve clients as leader: its state machine runs, and has not diverged.</summary>
    private bool CanServe => _state.CanServe;

    /// <summary>
    /// True if this member campaigns without being asked: it is eligible, can serve clients, and either elections are automatic or it is
    /// the designated first leader.
    /// </summary>
    private bool CampaignsAutomatically => IsEligible && CanServe && (!_state.Options.ManualElection || IsDesignatedFirstLeader);

    /// <summary>
    /// True if nobody has ever led the stream as far as this member knows: its term is 0 and its log is empty. Only then do the other
    /// voters wait for a designated first leader.
    /// </summary>
    private bool IsFirstStart => _state.Term == Term.Zero && _state.Log.Last == EntryId.Zero;

    /// <summary>
    /// True if this member is the designated first leader (<see cref="RaftOptions.FirstLeader"/>), and has neither led nor heard a leader
    /// in this run. That applies at the stream's first start, and with manual elections at every start. At later starts each member takes
    /// the one that it last voted for as designated, which is normally the last leader. The designated member campaigns without being
    /// asked.
    /// </summary>
    private bool IsDesignatedFirstLeader =>
        _firstLeader == _state.Self
        && !_hasLed
        && _state.LeaderContactAt == _startedAt
        && (IsFirstStart || _state.Options.ManualElection);

    /// <summary>
    /// True if this member may become a candidate: the membership lets it lead, and it <see cref="IsEstablished"/>.
    /// </summary>
    private bool IsEligible => _state.MayCampaign && IsEstablished;

    /// <summary>
    /// True if this member is neither removed nor still joining, and its log reaches the highest commit index that it has heard of. No
    /// voter of any kind campaigns otherwise.
    /// </summary>
    private bool IsEstablished => !_state.WasRemoved && !_state.IsJoining && _state.Log.Last.Index >= _state.KnownCommitted;

    /// <summary>
    /// True if this follower may campaign at once after refusing a candidate for its outdated log, instead of waiting for its own timer. It
    /// never does with manual elections, or after it has failed to read its own log. A member with a lower priority than others still lets
    /// them try first, except after a leader's crash, or if it cannot serve and so will transfer leadership anyway. A log-only voter steps
    /// in only just after the loss of a leader.
    /// </summary>
    private bool MayCampaignInstead
    {
        get
        {
            if (_state.Role != Role.Follower || _state.Options.ManualElection || _state.IsImpaired)
            {
                return false;
            }

            if (IsEligible)
            {
                return TurnsToWait() == 0 || !CanServe || _failover.IsAfterCrash;
            }

            return _failover.IsActive && _state.IsLogOnlyVoter && IsEstablished;
        }
    }

    /// <summary>
    /// True if this voter cannot serve clients, but should campaign because there has been no leader for several election timeouts. It may
    /// hold entries that the others lack, so that none of them can win (<see cref="RaftState.IsLogOnlyVoter"/>). It votes and is elected by
    /// the usual rules, but campaigns last.
    /// </summary>
    private bool MayCampaignAsCaretaker
    {
        get
        {
            bool isVoterThatCannotServe = _state.IsLogOnlyVoter || (IsEligible && !CanServe);
            if (!isVoterThatCannotServe || !IsEstablished || _state.Options.ManualElection)
            {
                return false;
            }

            TimeSpan leaderlessSince = _state.LedUntil > _state.LeaderContactAt ? _state.LedUntil : _state.LeaderContactAt;
            if (_state.Quiescence.EndedAt > leaderlessSince)
            {
                leaderlessSince = _state.Quiescence.EndedAt;
            }

            return _state.Now - leaderlessSince >= CaretakerTimeouts * _state.Options.ElectionTimeoutMax;
        }
    }

    /// <summary>Sends the reply to a vote request, as soon as this member's current term and vote are durable.</summary>
    private void SendReply(NodeId candidate, RequestVote request, VoteVerdict verdict)
    {
        bool isRemoved = verdict == VoteVerdict.CandidateIsRemoved;
        RequestVoteReply reply = new(_state.Term, request.Term, request.PreVote, verdict == VoteVerdict.Granted, isRemoved);
        _state.Promise(JournalMark.Zero, candidate, reply);
    }

    /// <summary>
    /// True if the candidate is certainly no member any more: neither the committed nor the latest membership has it, and this member's log
    /// is at least as up to date. Nobody needs it to lead, and telling it so stops its disruptive elections (thesis section 4.2.3).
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
    /// Decides whether this member campaigns now, or waits once more so that better voters can try first. It lets one election timeout pass
    /// for each higher priority, at most three, and each call counts as one. So a preferred voter that is gone delays the election only
    /// briefly (braft, NuRaft: priority decay).
    /// </summary>
    /// <remarks>
    /// A member goes last if it could not read its storage, has a slow disk, is shutting down, or has a state machine that is still busy an
    /// election timeout after the leader fell silent. After a crash, the staggered start has covered the priorities already.
    /// </remarks>
    /// <returns>True if the member campaigns now.</returns>
    private bool TryTakeTurn()
    {
        bool goesLast = _state.AppliedIndex < _state.DeliveredIndex || _state.IsImpaired || _state.HasSlowDisk || _state.IsShuttingDown;
        if (_failover.IsAfterCrash)
        {
            return !goesLast || _failover.HaveAllTried;
        }

        int turnsToWait = goesLast ? PrioritiesAbove(int.MinValue) : TurnsToWait();
        bool hasWaitedEnough = _turnsWaited >= Math.Min(turnsToWait, MaxTurnsWaited);
        _turnsWaited++;
        return hasWaitedEnough;
    }

    /// <summary>
    /// Returns how many election timeouts this member leaves to preferred voters: one for each priority above its own. At the stream's
    /// first start, the designated first leader waits for nobody, and all others wait the maximum.
    /// </summary>
    private int TurnsToWait()
    {
        NodeId first = _state.Options.FirstLeader;
        if (IsFirstStart && !first.IsNone && _state.Membership.IsVoter(first))
        {
            return first == _state.Self ? 0 : MaxTurnsWaited;
        }

        return PrioritiesAbove(_state.Membership.Find(_state.Self)?.Priority ?? 0);
    }

    /// <summary>
    /// Counts the distinct priorities above <paramref name="priority"/> among the other full voters, without a leader that was just lost.
    /// This member lets one election timeout pass for each, so that those voters can campaign first.
    /// </summary>
    private int PrioritiesAbove(int priority) => _state.Membership.Members
        .Where(m => m.Kind == MemberKind.Voter && m.Id != _state.Self && m.Id != _failover.LostLeader && m.Priority > priority)
        .Select(m => m.Priority).Distinct().Count();

    /// <summary>Returns the voters that a campaign has to ask: all of the current membership except this member.</summary>
    private ImmutableArray<NodeId> OtherVoters() =>
        [.. _state.Membership.Peers(_state.Self).Where(_state.Membership.IsVoter)];
}
