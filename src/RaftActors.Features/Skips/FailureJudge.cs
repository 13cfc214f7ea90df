using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Skips;

/// <summary>On the leader: decides without an operator to skip a command that has thrown, here or where this member rejects it.</summary>
/// <remarks>
/// A client learns of a command only from a leader that has applied an entry of its own term, at or after that command. So no effect was
/// acknowledged if the leader of each term in the log from there on is stuck at it, has rejected it, or withholds its answers. One that has
/// died can only have left that promise in the log, as an <see cref="Answers.AnswerLimit"/>. The voters' reports add nothing to that: they
/// tell a bad command from one member's trouble.
/// </remarks>
internal sealed class FailureJudge : Feature
{
    private readonly FeatureContext _member;
    private readonly FailedCommand _own;
    private readonly MemberPoll<OutcomeReport> _poll;
    private readonly FeatureTimer _retry;

    // Voters that were waited for in vain. One that is down would otherwise delay every decision.
    private readonly HashSet<NodeId> _late = [];

    // By term: the entries whose answers its leader has promised to withhold. The promise holds even if that member has stopped since.
    private readonly Dictionary<long, (LogIndex From, bool HasAllLater)> _promises = [];
    private CommandThrew? _case;
    private Undecided _verdict;
    private TimeSpan _leaderHeardAt;
    private TimeSpan? _quorumSince;

    public FailureJudge(FeatureContext member)
    {
        (_member, _own, _retry) = (member, member.Get<FailedCommand>(), new FeatureTimer(member, Continue));
        _poll = new(member, () => member.Peers.WithState, member.Peers.HasAnswered);
    }

    /// <summary>New commands wait until the last decision is applied, which keeps a decision close to its entry.</summary>
    public bool HoldsCommands =>
        _member.Failure is null && (_own.PausedAt is not null || _member.Raft.AppliedIndex < _member.Rules.Failures.Latest);

    private RaftCore Raft => _member.Raft;

    private bool IsOpen => _case is not null && _member.Leads && IsUndecided(_case.Entry)
        && (_case == _own.Current || _own.OutcomeOf(_case.Entry) == EntryOutcome.Rejected);

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                _late.Clear();
                _promises.Clear();
                Begin(_own.Current);
                break;
            case CommandThrew:
                Begin(_own.Current);
                break;
            case PeerSeen seen:
                _late.Remove(seen.Peer);
                break;
            case ReplicaEnvelope { Message: OutcomeReport report } envelope when envelope.IsToLeader(Raft):
                OnReport(envelope.From, report);
                break;
            case AppendEnded { Last: null } ended when ended.By == this:
                _retry.Start(_member.Options.HeartbeatInterval);
                break;
        }
    }

    private bool IsUndecided(LogIndex entry) => entry > Raft.LogBase.Index && !_member.Rules.Skips(entry);

    private void Begin(CommandThrew? failure)
    {
        (_case, _verdict, _leaderHeardAt, _quorumSince) = (failure, Undecided.NotYet, _member.Now, null);
        _poll.End();
        _retry.Cancel();
        if (IsOpen)
        {
            _member.Emit(new FeatureEffect.StepRaft(new RaftInput.TellCommits { IsUrgent = true }));
            _poll.Begin(_case!.Entry.Value, new OutcomePoll(_case.Entry));
            Continue();
        }
    }

    private void Continue() => _poll.RepeatUntil(IsSettled, Decide);

    private void OnReport(NodeId from, OutcomeReport report)
    {
        if (report.Entry == _case?.Entry && (report.WithholdsAll || report.Outcome == EntryOutcome.Withheld))
        {
            Array.ForEach(report.Led, term => _promises[term] = (report.Entry, report.WithholdsAll));
        }

        if (report.Outcome == EntryOutcome.Failed && report.Entry != _case?.Entry && IsUndecided(report.Entry) && _own.Current is null
            && (!IsOpen || _verdict != Undecided.NotYet) && _own.OutcomeOf(report.Entry) == EntryOutcome.Rejected)
        {
            Begin(new CommandThrew(report.Entry, $"the command threw on member {from}, and the leader rejected it"));
        }

        if (report.Entry == _case?.Entry && report.Outcome is not (EntryOutcome.Pending or EntryOutcome.Withheld))
        {
            if (_poll.Age <= _member.Options.HeartbeatInterval)
            {
                _late.Remove(from);
            }

            _poll.Take(from, report.Entry.Value, report);
        }
        else if (report.Entry == _case?.Entry && report.Led is [.., var last] && last >= (long?)Raft.TermAt(report.Entry)?.Value)
        {
            _leaderHeardAt = _member.Now;
            _poll.TrySettle();
        }

        if (report is { Outcome: EntryOutcome.Failed, Led: not null } && VerdictFor(from, report.Entry) is { } why)
        {
            _member.Peers.Send(from, new FailureVerdict(report.Entry, why));
        }
    }

    /// <summary>Null if the member gets the decision with the log, or this leader cannot tell.</summary>
    private Undecided? VerdictFor(NodeId member, LogIndex entry) =>
        entry <= Raft.LogBase.Index && Raft.Peers.Any(peer => peer.Id == member && peer.Match < Raft.LogBase.Index) ? Undecided.NotYet
        : _member.Rules.Skips(entry) ? null
        : entry == _case?.Entry && IsOpen ? _verdict
        : _own.OutcomeOf(entry) switch
        {
            EntryOutcome.Applied => Undecided.AppliedElsewhere,
            EntryOutcome.Pending => Undecided.NotYet,
            _ => null,
        };

    /// <summary>The poll outlasts a verdict that the outcome is unknown: the member that knows may only be cut off.</summary>
    private bool IsSettled()
    {
        if (!IsOpen)
        {
            return true;
        }

        if (IsAppliedByVoter())
        {
            Announce(Undecided.AppliedElsewhere);
            return true;
        }

        bool isUnacknowledged = IsUnacknowledged();
        if (isUnacknowledged && HasFailedOnQuorum())
        {
            // A former leader that has returned must not be told to stop: the restart would make it forget which terms it has led.
            _verdict = Undecided.NotYet;
            return _poll.Silent.All(id => _late.Contains(id) || !Raft.Membership.IsVoter(id))
                || _member.Now - (_quorumSince ??= _member.Now) >= _member.Options.ElectionTimeoutMin / 2;
        }

        bool isHopeless = !isUnacknowledged && _member.Now - _leaderHeardAt >= _member.Options.LongestSilence;
        if (isHopeless || _poll.IsComplete || _poll.Age >= _member.Options.SnapshotTimeout)
        {
            Announce(Undecided.MayBeAcknowledged);
        }

        return _poll.IsComplete;
    }

    private void Decide()
    {
        if (IsOpen && !IsAppliedByVoter() && IsUnacknowledged() && HasFailedOnQuorum())
        {
            _late.UnionWith(_poll.Silent);
            LogRules decision = LogRules.Skip(_case!.Entry) with { Failure = _case.Reason };
            if (_member.Rules.Applied.Format >= LogRules.SeededFormat && IsRejectedSomewhere(_case))
            {
                decision = decision with { Format = SkippedEntry.FormatOfRejected };
            }

            _member.Append(this, decision.ToEntry());
        }
    }

    private bool IsRejectedSomewhere(CommandThrew failure) =>
        failure != _own.Current || _poll.Reports.Values.Any(report => report.Outcome == EntryOutcome.Rejected);

    private void Announce(Undecided verdict)
    {
        if (_verdict != verdict)
        {
            _verdict = verdict;
            foreach (NodeId id in _poll.Reports.Keys)
            {
                _member.Peers.Send(id, new FailureVerdict(_case!.Entry, verdict));
            }
        }
    }

    private bool IsAppliedByVoter()
    {
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.FailureIgnoresVoterThatApplied)
        {
            return false;
        }

#endif
        return _poll.Reports.Any(r => r.Value.Outcome == EntryOutcome.Applied && Raft.Membership.IsVoter(r.Key));
    }

    private bool HasFailedOnQuorum()
    {
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.LeaderJudgesFailureAlone)
        {
            return true;
        }

#endif
        // A log-only voter has no opinion, and must not keep the others from deciding.
        return JointQuorum.HighestReached(
            Raft.Membership, QuorumKind.CommitWithoutGroups, _poll.Silent, static (silent, id) => silent.Contains(id) ? 0 : 1) > 0;
    }

    private bool IsUnacknowledged()
    {
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.FailureOfOldEntryIsSkipped)
        {
            return true;
        }

#endif
        // Decisions stay in the order of their entries. Only a leader that has rejected this one can have decided about a later one.
        if (_member.Rules.Failures.Find(_case!.Entry, Raft.LastEntry.Index) is not null)
        {
            return false;
        }

        long[] vouched = [.. _poll.Reports.Values.Where(r => r.Outcome != EntryOutcome.Applied).SelectMany(r => r.Led)];
        bool isCovered = _member.Rules.Limits.Covers(_case.Entry);
#if RAFT_MUTANTS
        isCovered &= Protocol.Mutants.Active != Mutant.EntryWithinLimitIsSkipped;
#endif
        for (LogIndex index = _case.Entry; Raft.TermAt(index) is { } term && term != Raft.Term; index = FirstAfter(term, index))
        {
            bool isWithheld = !isCovered && (IsPromised(term, _case.Entry) || _member.Rules.Limits.Binds(term));
            if (!isWithheld && !vouched.Contains((long)term.Value))
            {
                return false;
            }
        }

        return true;
    }

    private bool IsPromised(Term term, LogIndex entry) =>
        _promises.TryGetValue((long)term.Value, out var promise) && (promise.HasAllLater ? entry >= promise.From : entry == promise.From);

    /// <summary>The first entry of a later term. The log ends with one of this leader's.</summary>
    private LogIndex FirstAfter(Term term, LogIndex within)
    {
        LogIndex after = Raft.LastEntry.Index.Next;
        while (within.Next < after)
        {
            LogIndex middle = within + ((after - within) / 2);
            (within, after) = Raft.TermAt(Raft.EntryFrom(middle)) == term ? (middle, after) : (within, middle);
        }

        return Raft.EntryFrom(after);
    }
}
