using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Skips;

namespace RaftActors.Features.Answers;

/// <summary>
/// While commands throw or are slow, has the leader answer only as far as a committed <see cref="AnswerLimit"/> allows. If it dies then,
/// its successor's log proves which commands were never acknowledged, and the <see cref="FailureJudge"/> may skip one that throws.
/// </summary>
/// <remarks>
/// The gate closes before a binding limit is appended, and lets more through only after a higher one is committed. So no answer ever
/// exceeds the limits that a later leader finds. That costs each write a second commit, which is why it is not done all the time.
/// </remarks>
internal sealed class AnswerLimiter : Feature
{
    private readonly FeatureContext _member;
    private readonly FeatureTimer _tick;
    private bool _isClosed;

    // The leader keeps a binding limit until this time.
    private TimeSpan _bindsUntil = TimeSpan.MinValue;

    // Set by a failure or a lag, until the log has a binding limit of this term for all that is applied.
    private bool _isLimitDue;

    public AnswerLimiter(FeatureContext member) => (_member, _tick) = (member, new FeatureTimer(member, OnTick));

    /// <summary>The next commit may release answers.</summary>
    public bool AwaitsCommit => _tick.IsRunning;

    private RaftCore Raft => _member.Raft;

    private IAnswerGate Gate => _member.Answers;

    private LoggedLimits Limits => _member.Rules.Limits;

    private LoggedLimits.Logged? OwnLast => Limits.Last is { } last && last.Id.Term == Raft.Term ? last : null;

    private bool IsAtFailure => _member.Get<FailedCommand>().Current is not null;

    private bool Binds => _member.Now < _bindsUntil || IsAtFailure;

    private bool HasAppliedEarlierTerms => Raft.TermAt(Raft.AppliedIndex) == Raft.Term;

    /// <summary>On a former leader: promises not to answer this entry unless a limit covers it. False if it is applied already.</summary>
    public bool TryWithhold(LogIndex entry) => Close() < entry;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged when _isClosed || IsAtFailure || Limits.Last is { Limit.IsBinding: true }:
                // The current step of the Raft core must end before an entry is appended.
                _member.Post(new TroubleOutlastsLeader());
                break;
            case CommandThrew or TroubleOutlastsLeader:
                // Bad requests come in series.
                BindFor(_member.Options.ElectionTimeoutMax);
                break;
            case ApplyLags when _member.Rules.AtEnd.Format > 0 && _member.Rules.LastCommand > Raft.AppliedIndex:
                BindFor(4 * ApplyLags.After(_member.Options));
                break;
            case EntriesApplied or CommitAdvanced:
                Review();
                break;
#if RAFT_MUTANTS
            case StateReplaced when Protocol.Mutants.Active == Mutant.WithheldAnswerIgnoresSkip:
                break;
#endif
            case StateReplaced:
                // The snapshot may have replaced a decision to skip one of those entries.
                Gate.Abandon();
                break;
            case ReplicaEnvelope { Message: OutcomeReport { Outcome: EntryOutcome.Withheld, Led: [] } asked } envelope
                when envelope.IsToLeader(Raft) && asked.Entry <= Raft.AppliedIndex && !(OwnLast?.Id.Index > Raft.CommitIndex):
                AppendLimit();
                break;
        }
    }

    private void BindFor(TimeSpan time)
    {
        if (_member.Leads)
        {
            (_bindsUntil, _isLimitDue) = (_member.Now + time > _bindsUntil ? _member.Now + time : _bindsUntil, true);
            Close();
        }

        Review();
    }

    private LogIndex Close()
    {
        _isClosed = true;
        return LogIndex.Max(Gate.Close(), Raft.AppliedIndex);
    }

    private void AppendLimit() =>
        _member.Append(this, new AnswerLimit(_isClosed ? Close() : Raft.AppliedIndex, _isClosed && Binds).ToEntry());

    private void OnTick()
    {
        Review();
        if (!_member.Leads && !Raft.Leader.IsNone && Gate.LastWithheld is { } entry)
        {
            // The leader may not know that this former one waits for a limit.
            _member.Peers.Send(Raft.Leader, new OutcomeReport(entry, EntryOutcome.Withheld, []));
        }
    }

    private void Review()
    {
        if (!_isClosed)
        {
            return;
        }

        ReleaseConfirmed();
        if (MayOpen())
        {
            _isClosed = false;
            Gate.Open();
            _tick.Cancel();
            return;
        }

        if (_member.Leads && NeedsLimit())
        {
            AppendLimit();
        }

        if (!_tick.IsRunning && (_member.Leads || Gate.LastWithheld is not null))
        {
            _tick.Start(_member.Options.HeartbeatInterval);
        }
    }

    private void ReleaseConfirmed()
    {
        if (_member.Stopped is not null && !_member.Leads)
        {
            // A stopped follower does not report the snapshots that replace its log.
            Gate.Abandon();
        }
        else if (Raft.AppliedIndex >= Raft.LogBase.Index)
        {
            // The state machine may have applied an entry that the log skips. No answer from there on is valid.
            (LogIndex confirmed, LogIndex? skipped) = (Limits.Confirmed, _member.Get<SkippedEntries>().FirstLate);
#if RAFT_MUTANTS
            confirmed = Protocol.Mutants.Active == Mutant.AnswersBeforeLimitIsCommitted ? OwnLast?.Limit.Applied ?? confirmed : confirmed;
            skipped = Protocol.Mutants.Active == Mutant.WithheldAnswerIgnoresSkip ? null : skipped;
#endif
            Gate.Release(LogIndex.Min(confirmed, skipped?.Previous ?? confirmed));
        }
    }

    /// <summary>A leader opens when it has committed the end of its promise, and a follower when it has no caller left to answer.</summary>
    private bool MayOpen() => HasAppliedEarlierTerms && (_member.Leads
        ? !Binds && OwnLast is { Limit.IsBinding: false } end && end.Id.Index <= Raft.CommitIndex
            && _member.Get<SkippedEntries>().FirstLate is null
        : !Raft.Leader.IsNone && Gate.LastWithheld is null);

    private bool NeedsLimit()
    {
        AnswerLimit? last = OwnLast?.Limit;
        (LogIndex applied, LogIndex logged) = (Raft.AppliedIndex, last?.Applied ?? LogIndex.Zero);
        _isLimitDue &= Binds && !(last is { IsBinding: true } && logged >= applied);

        // The commit of this limit opens the gate. Under steady load, a further one would always be appended before that.
        bool isEnding = !Binds && last is { IsBinding: false } && OwnLast?.Id.Index > Raft.CommitIndex;
        if (Gate.LastWithheld > logged && !isEnding)
        {
            return true;
        }

        // Any entry changes the index of a migration's raise, which may make it run again.
        if (_member.Get<MigrationRound>().HoldsCommands && !IsAtFailure)
        {
            return false;
        }

        // A command without a caller, such as a timer's, must not stay skippable either.
        LogIndex command = _member.Rules.LastCommand;
        return Binds
            ? _isLimitDue || (command <= applied && command > LogIndex.Max(logged, Raft.LogBase.Index))
            : HasAppliedEarlierTerms && last is not { IsBinding: false };
    }

    private sealed record TroubleOutlastsLeader : IFeatureInput;
}
