using RaftActors.Features.Comparison;
using RaftActors.Features.Deployments;
using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Migrations;

/// <summary>
/// On the leader: holds commands back, and has all members migrate the same state. The raise enters the log only if that has failed on
/// none, so a failure leaves nothing there that a replay, a new member or the previous build would have to judge again.
/// </summary>
/// <remarks>
/// Until the cluster has decided to finalize, a round is one participant of a two-phase commit, which the finalizer coordinates: no stream
/// raises its version before all are ready to.
/// </remarks>
internal sealed class MigrationRound : Feature
{
    /// <summary>Without a new command or process, little can have changed, so the backoff is this many times as long.</summary>
    private const int IdleFactor = 10;

    private readonly FeatureContext _member;
    private readonly OwnMigration _own;
    private readonly MemberPoll<(MigrationReport Report, TimeSpan At)> _poll;
    private readonly FeatureTimer _tick;
    private MigrationPoll? _open;
    private long _round;
    private TimeSpan _begunAt;
    private TimeSpan? _leaseUntil;
    private TimeSpan? _succeededAt;
    private TimeSpan? _readyAt;
    private TimeSpan? _retryAllowedFor;
    private bool _hasNewPeer;

    public MigrationRound(FeatureContext member)
    {
        (_member, _own, _tick) = (member, member.Get<OwnMigration>(), new FeatureTimer(member, OnTick));
        _poll = new(member, () => member.Peers.WithState, member.Peers.HasAnswered);
    }

    /// <summary>Rises whenever <see cref="Survey"/> may have changed.</summary>
    public int Revision { get; private set; }

    public bool HoldsCommands =>
#if RAFT_MUTANTS
        Protocol.Mutants.Active != Mutant.CommandsPassMigration &&
#endif
        (_open is not null || _own.HoldsCommands);

    private bool IsReady => _readyAt is not null && _own.HasSucceeded;

    private bool IsBackingOff => _own.Failure is { } failure && failure.At != _retryAllowedFor;

    private TimeSpan Lease => _member.Options.ElectionTimeoutMax * OwnMigration.LeaseTimeouts;

    /// <summary>How long writes are held for other members, and then for other streams. They may have begun later, or be slower.</summary>
    private TimeSpan Grace => (2 * _own.Took.GetValueOrDefault()) + Lease;

    /// <summary>What the finalizer has to know; null unless this is a voter whose migration is due.</summary>
    public (MigrationStage Stage, TimeSpan Since, string Error)? Survey()
    {
        MigrationFailure? failure = _own.Failure;
        (MigrationStage stage, TimeSpan since) = !_member.Leads ? (MigrationStage.Following, _member.Now)
            : _open is not null ? (IsReady ? MigrationStage.Ready : MigrationStage.Running, _begunAt)
            : (IsBackingOff ? MigrationStage.Failed : MigrationStage.Due, failure?.At ?? _member.Now);
        return _own.IsDue && _member.Raft.Membership.IsVoter(_member.Self) ? (stage, since, failure?.Error ?? "") : null;
    }

    /// <summary>True if the raise to this version may be appended now.</summary>
    public bool Allows(int version) =>
        !_own.IsDue || version <= _member.Rules.AtEnd.Version || (IsReady && _open!.Version == version);

    /// <summary>
    /// The seed for the next raise: the one that the members are trying, perhaps since a former leader has asked, or else a fresh one. It
    /// is 0 for a state machine that needs none.
    /// </summary>
    public UInt128 SeedForRaise()
    {
        if (_open is not null)
        {
            return _open.Seed;
        }

        if (_own.Attempt is { IsCancelled: false } attempt && attempt.Raise.Seed != 0)
        {
            return attempt.Raise.Seed;
        }

        return _member.Machine.NeedsSeeds ? _member.NewSeed() : 0;
    }

    /// <summary>The cluster is committed to this version, so the round waits for no other stream.</summary>
    public void BeginDecided(int version)
    {
        if (_open is not null && _open.Version != version)
        {
            Ask(version);
        }

        Begin(version);
        _leaseUntil = null;
        Revision++;
    }

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                Close();
                break;
            case LeaderViewChanged when _member.Leads:
                TakeOver();
                break;
            case MigrationsDue due when _member.Leads && _own.IsDue:
                OnDue(due.MayBegin);
                break;
            case MigrationsOff when _open is not null && _leaseUntil is not null:
                CallOff("the migration of another stream has failed");
                break;
            case MigrationRetryWanted when _member.Now - _own.Failure?.At >= _member.Options.LongestSilence:
                AllowRetry();
                break;
            case PeerSeen seen when _member.Leads && _own.Failure is { } failure:
                OnPeerSeen(seen.Peer, failure);
                break;
            case MigrationRan { Error: { } error } when _open is not null:
                Fail(_member.Self, error);
                break;
            case ReplicaEnvelope { Message: MigrationReport report } envelope when envelope.IsToLeader(_member.Raft):
                OnReport(envelope.From, report);
                break;
            case RulesLogged or ApplyStopped:
                Review();
                break;
        }
    }

    /// <summary>An attempt survives a change of leader, since that changes no state.</summary>
    private void TakeOver()
    {
        if (_open is null && _own is { HoldsCommands: true, Attempt: { IsCancelled: false } attempt })
        {
            Open(attempt.Version);
        }

        PlanTick();
    }

    private void OnDue(bool mayBegin)
    {
        if (_open is not null)
        {
            _leaseUntil = _leaseUntil is null ? null : _member.Now + Lease;
        }
        else if (mayBegin)
        {
            Begin(_member.Machine.Version);
        }
    }

    private void OnPeerSeen(NodeId peer, MigrationFailure failure)
    {
        // It may run a fix, and does not know yet why the version stays.
        _hasNewPeer = true;
        if (_open is null && _member.Peers.HasAnswered(peer))
        {
            _member.Peers.Send(peer, new MigrationCalledOff(++_round, failure.Error));
        }
    }

    private void Begin(int version)
    {
        if (_open is null && !IsBackingOff && _member.Failure is null)
        {
            Open(version);
        }
    }

    private void Open(int version)
    {
        (_begunAt, _leaseUntil) = (_member.Now, _member.Now + Lease);
        Ask(version);
        PlanTick();
    }

    private void Ask(int version)
    {
        _open = new MigrationPoll(++_round, _member.Raft.LastEntry.Index, version) { Seed = SeedForRaise() };
        _succeededAt = null;
        _readyAt = null;
        _poll.Begin(_round, _open);
        _poll.AskAll();
        OnChanged();
    }

    private void OnReport(NodeId from, MigrationReport report)
    {
        if (!_poll.Take(from, report.Round, (report, _member.Now)))
        {
            return;
        }

        if (report.Outcome == AttemptOutcome.Failed)
        {
            Fail(from, report.Error);
        }
        else
        {
            Review();
        }
    }

    private void OnTick()
    {
        Review();
        if (_open is not null)
        {
            _poll.AskAll();
        }
        else if (_own.Failure is { } failure && IsBackingOff)
        {
            bool hasChanged = _hasNewPeer || _member.Rules.LastChange > failure.LastChange;
            if (_member.Now - failure.At >= _member.Migrations.Backoff(_member.Options) * (hasChanged ? 1 : IdleFactor))
            {
                AllowRetry();
            }
        }

        PlanTick();
    }

    private void PlanTick()
    {
        if (_member.Leads && (_open is not null || (IsBackingOff && !_tick.IsRunning)))
        {
            _tick.Start(_open is not null ? _member.Options.HeartbeatInterval : _member.Options.ElectionTimeoutMin);
        }
    }

    private void AllowRetry()
    {
        if (IsBackingOff)
        {
            _retryAllowedFor = _own.Failure!.At;
            OnChanged();
        }
    }

    private void Review()
    {
        if (_open is not { } open)
        {
            return;
        }

        if (_member.Rules.AtEnd.Version >= open.Version)
        {
            Close();
        }
        else if (_member.Failure is not null)
        {
            CallOff("its state machine has stopped");
        }
        else if (_member.Now >= _leaseUntil)
        {
            CallOff("something else is in the way of finalizing");
        }
        else if (_leaseUntil is not null && _member.Now - _readyAt >= Grace)
        {
            CallOff("the migration of another stream takes longer");
        }
        else if (_member.Rules.LastChange > open.After || (_succeededAt is not null && !_own.HasSucceeded))
        {
            Ask(open.Version);
        }
        else if (_readyAt is null && _own.HasSucceeded && HaveOthersSucceeded())
        {
            CompareResults();
        }
    }

    private void CompareResults()
    {
        (NodeId Member, Witness? Result)[] all =
            [(_member.Self, _own.Result), .. _poll.Reports.OrderBy(r => r.Key).Select(r => (r.Key, r.Value.Report.Result))];
        foreach ((NodeId member, Witness? result) in all)
        {
            if (Array.Find(all, other => other.Result?.Basis == result?.Basis && other.Result != result) is { Result: not null } differing)
            {
                Fail(member, $"it has led to another state than on node {differing.Member}. It has to be deterministic");
                return;
            }
        }

        _readyAt = _member.Now;
        OnChanged();
    }

    /// <summary>
    /// A member that is down or far slower than the others does not hold up the stream. It migrates when it applies the raise, and stops if
    /// that fails.
    /// </summary>
    private bool HaveOthersSucceeded()
    {
        TimeSpan now = _member.Now;
        bool isLate = now - (_succeededAt ??= now) >= Grace;
        NodeId[] open = [.. _member.Peers.WithState.Where(id => id != _member.Self
            && (!_poll.Reports.TryGetValue(id, out var answer) || answer.Report.Outcome == AttemptOutcome.Pending))];
        return (isLate || Array.TrueForAll(open, IsSilent)) && JointQuorum.HighestReached(
            _member.Raft.Membership, QuorumKind.CommitWithoutGroups, open, static (ids, id) => ids.Contains(id) ? 0 : 1) > 0;

        bool IsSilent(NodeId id) =>
            (_poll.Reports.TryGetValue(id, out var answer) ? now - answer.At : _poll.Age) >= _member.Options.ElectionTimeoutMin;
    }

    private void Fail(NodeId member, string error)
    {
        _hasNewPeer = false;
        _own.NoteFailure($"on node {member}: {error}");
        CallOff($"it failed {_own.Failure?.Error}", _own.Failure?.Error ?? "");
    }

    private void CallOff(string reason, string error = "")
    {
        AttemptLogLines.CalledOff(_member, _open!.Version, reason);
        _own.Cancel();
        foreach (NodeId id in _member.Peers.WithState.Where(_member.Peers.HasAnswered))
        {
            // This member has noted the error already, but must also drop a poll that is still on its way.
            _member.Peers.Send(id, new MigrationCalledOff(_round, id == _member.Self ? "" : error));
        }

        Close();
        OnChanged();
    }

    private void Close()
    {
        (_open, _leaseUntil, _readyAt) = (null, null, null);
        _poll.End();
        _tick.Cancel();
        Revision++;
    }

    private void OnChanged()
    {
        Revision++;
        _member.Post(new LeaderViewChanged());
    }
}
