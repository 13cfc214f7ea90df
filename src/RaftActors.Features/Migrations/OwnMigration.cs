using RaftActors.Features.Comparison;
using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Migrations;

/// <summary>On every member: runs the migration when the leader asks, reports the outcome, and undoes it if no raise follows.</summary>
internal sealed class OwnMigration : Feature
{
    /// <summary>For this many election timeouts, a migration waits for whoever has to ask again or to decide.</summary>
    public const int LeaseTimeouts = 3;

    private readonly FeatureContext _member;
    private readonly MigrationHistory _history;
    private readonly FeatureTimer _watch;
    private MigrationPoll? _poll;
    private Term _polledIn;
    private string? _error;
    private LogIndex _base;
    private TimeSpan _begunAt;
    private TimeSpan _heardAt;

    public OwnMigration(FeatureContext member) =>
        (_member, _history, _watch) = (member, member.Migrations, new FeatureTimer(member, Watch));

    /// <summary>Null unless the state machine is running one, waits with its result, or is undoing it.</summary>
    public MigrationAttempt? Attempt { get; private set; }

    /// <summary>How long the attempt took to succeed; null if it has not.</summary>
    public TimeSpan? Took { get; private set; }

    /// <summary>The <see cref="MigrationRan.Result"/> of the last attempt that has ended.</summary>
    public Witness? Result { get; private set; }

    /// <summary>The log lacks this build's version, and reaching that runs the application's code on existing data.</summary>
    public bool IsDue => _member.Machine.HasMigration && !_member.Rules.IsBlank && _member.Machine.Version > _member.Rules.AtEnd.Version;

    /// <summary>Null unless the migration has failed, here or on another member, and is still due.</summary>
    public MigrationFailure? Failure =>
        _history.Failure is { } failure && IsDue && failure.Version == _member.Rules.AtEnd.Version ? failure : null;

    /// <summary>A command that entered the log now would void the attempt, or wait for it with an unknown outcome.</summary>
    public bool HoldsCommands => Attempt is not null && IsIntact;

    /// <summary>The raise may follow, and would cost this member no time.</summary>
    public bool HasSucceeded => Attempt is { IsCancelled: false } && Took is not null && IsIntact;

    /// <summary>Nothing in the log changes the state on which the attempt has begun.</summary>
    private bool IsIntact => _member.Rules.LastChange <= _base && !(_member.Raft.Snapshot?.Last.Index > _base);

    private bool IsRaised => _member.Rules.AtEnd.Version >= Attempt!.Version;

    public TimeSpan AgeAt(TimeSpan now) => now - _begunAt;

    /// <summary>The state from before the attempt is right for a read at this index.</summary>
    public bool IsReadableAt(LogIndex index) => index <= _base || (IsIntact && index <= _member.Raft.CommitIndex);

    /// <summary>What an operator has to know; null for nothing, as for an attempt that is over within a moment.</summary>
    public string? Describe(TimeSpan now)
    {
        long seconds = (long)AgeAt(now).TotalSeconds;
        string? running = Attempt is null || seconds < 1 ? null
            : $"the migration to version {Attempt.Version} has been running for {seconds} s, and writes wait"
                + (Attempt.IsCancelled ? " until it is undone" : Took is not null ? " for that of other members or streams" : "");
        return Failure is not { } failure ? running
            : running is not null ? $"{running}; the last attempt failed {failure.Error}"
            : $"version {failure.Version} stays in effect, because its migration failed {failure.Error}";
    }

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case ReplicaEnvelope { Message: MigrationPoll poll } envelope when envelope.IsFromLeader(_member.Raft):
                OnPoll(poll);
                break;
            case ReplicaEnvelope { Message: MigrationCalledOff off } envelope when envelope.IsFromLeader(_member.Raft):
                OnCalledOff(off);
                break;
            case EntriesApplied when _poll is not null:
                BeginIfAsked();
                break;
            case MigrationRan ran:
                Result = ran.Result;
                OnRan(ran.Error);
                break;
            case MigrationEnded ended:
                OnEnded(ended.NeedsRestart);
                break;
            case ApplyStopped:
                OnEnded(needsRestart: false);
                break;
        }
    }

    public void NoteFailure(string error) =>
        _history.OnFailed(new MigrationFailure(error, _member.Rules.AtEnd.Version, _member.Now, _member.Rules.LastChange));

    public void Cancel()
    {
        if (Attempt is { IsCancelled: false } attempt)
        {
            attempt.Cancel();
            _member.AskMachine(new UndoMigration(attempt));
        }
    }

    private void OnPoll(MigrationPoll poll)
    {
        if (_polledIn == _member.Raft.Term && poll.Round < _poll?.Round)
        {
            return;
        }

        _error = _polledIn == _member.Raft.Term && poll == _poll ? _error : null;
        (_poll, _polledIn, _heardAt) = (poll, _member.Raft.Term, _member.Now);
        if (Attempt is not null && Attempt.Version != poll.Version)
        {
            Cancel();
        }

        BeginIfAsked();
        Report();
    }

    private void OnCalledOff(MigrationCalledOff off)
    {
        if (_polledIn == _member.Raft.Term && off.Round < _poll?.Round)
        {
            return;
        }

        _poll = null;
        Cancel();
        if (off.Error.Length > 0 && IsDue)
        {
            NoteFailure(off.Error);
        }
    }

    private bool TakesPart(MigrationPoll poll) =>
        _member.Failure is null && _member.Machine.HasMigration && poll.Version <= _member.Machine.Version;

    /// <summary>This log is the leader's up to the entry that it has named, and has no later command.</summary>
    private bool HasStateFor(MigrationPoll poll) =>
        _member.Raft.TermAt(poll.After) == _polledIn && _member.Rules.LastChange <= poll.After;

    private void BeginIfAsked()
    {
        RaftCore raft = _member.Raft;
        if (_poll is not { } poll || _polledIn != raft.Term || _member.Now - _heardAt > _member.Options.ElectionTimeoutMax)
        {
            _poll = Attempt is null ? null : _poll;
        }
        else if (Attempt is null && _error is null && TakesPart(poll) && HasStateFor(poll) && raft.AppliedIndex >= poll.After
            && poll.Version > _member.Rules.Applied.Version)
        {
            VersionRaise raise = new(new EntryId(raft.Term, poll.After.Next), poll.Seed);
            Attempt = new MigrationAttempt(poll.Version, raise) { HasSnapshot = raft.Snapshot is not null };
            (_base, _begunAt, Took) = (raft.AppliedIndex, _member.Now, null);
            _history.OnAttempt();
            AttemptLogLines.Begun(_member, poll.Version);
            _member.AskMachine(new BeginMigration(Attempt));
            Watch();
        }
    }

    private void OnRan(string? error)
    {
        if (error is null)
        {
            Took = AgeAt(_member.Now);
        }
        else
        {
            _error = error;
            Attempt?.Cancel();
            NoteFailure($"on node {_member.Self}: {error}");
        }

        Report();
    }

    private void OnEnded(bool needsRestart)
    {
        if (Attempt is null)
        {
            return;
        }

        // A restart also interrupts reads, and may take an election.
        _history.Cost = AgeAt(_member.Now) + (needsRestart ? _member.Options.ElectionTimeoutMax * LeaseTimeouts : TimeSpan.Zero);
        (Attempt, Took) = (null, null);
        _watch.Cancel();
        if (needsRestart)
        {
            _poll = null;
            _member.Restart("its migration has to be undone");
        }
    }

    private void Report()
    {
        if (_poll is not { } poll || _polledIn != _member.Raft.Term || _member.Raft.Leader.IsNone)
        {
            return;
        }

        AttemptOutcome outcome = _error is not null ? AttemptOutcome.Failed
            : !TakesPart(poll) ? AttemptOutcome.Abstains
            : HasSucceeded && HasStateFor(poll) ? AttemptOutcome.Succeeded
            : AttemptOutcome.Pending;

        // A member that lags may need a snapshot, which nobody takes during the migration. It counts as absent.
        if (outcome != AttemptOutcome.Pending || Attempt is not null || HasStateFor(poll))
        {
            Witness? result = outcome == AttemptOutcome.Succeeded ? Result : null;
            _member.Peers.Send(_member.Raft.Leader, new MigrationReport(poll.Round, outcome, _error ?? "") { Result = result });
        }
    }

    private void Watch()
    {
        if (!IsRaised && (!IsIntact || _member.Now - _heardAt > _member.Options.ElectionTimeoutMax * LeaseTimeouts))
        {
            Cancel();
        }

        _watch.Start(_member.Options.HeartbeatInterval);
    }
}
