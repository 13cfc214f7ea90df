using RaftActors.Features.Timers;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Health;

/// <summary>Whether this member takes part. Who looks at its status, its log or its answers must not take it for one that serves.</summary>
internal sealed class MemberHealth(INode node, Applying applying, DiskWatch disk, MemberProgress progress, LocalCatalogs catalogs)
{
    /// <summary>The first that holds is reported, so those under which the member still <see cref="Serves"/> come last.</summary>
    private static readonly Func<MemberHealth, HealthFinding?>[] Conditions =
    [
        member => member.StoppedApplying(),
        member => member.Removed(),
        member => member.LacksEntries(),
        member => member.Stalled(),
        member => member.NoLeader(),
        member => member.DiskPreventsCatchingUp(),
        member => member.AwaitsVote(),
        member => member.CatchingUp(),
        member => member.SlowDisk(),
        member => member.ConflictingHistory(),
        member => member.DoubtfulState(),
        member => member.UnreadableStorage(),
        member => member.Degraded(),
        member => member.Uncompared(),
        member => member.NotBackedUp(),
        member => member.RestoredWithOtherSqlite(),
        member => member.FailedTimers(),
    ];

    private StreamHealth _logged = StreamHealth.Healthy;
    private bool _loggedThatItServes = true;
    private LogIndex _leaderHad;
    private LogIndex _receiving;

    // When this member, having been up to date, last began to receive the leader's state; null if it never has.
    private TimeSpan? _receivingSince;

    // Set while there is no leader, or this member leads but has not committed its first entry.
    private TimeSpan? _changingSince;
    private bool _leaderMet;
    private bool _hasCaughtUp;

    /// <summary>Why nobody should read here; null when there is no reason, or it will pass by itself.</summary>
    public string? WhyItLacksEntries =>
        MembershipText.WhyItTakesNoPart(node.Core) ?? disk.WhyItGetsNoEntries ?? (node.Core.Leader.IsNone ? WhyOutdated : null);

    /// <inheritdoc cref="DiskWatch.WhyOutdated"/>
    public string? WhyOutdated => disk.WhyOutdated;

    public string? WhyNotDeployed => MembershipText.WhyNotDeployed(node.Core, node.Link);

    /// <summary>What the replicated features have to say about a member that serves; null for nothing.</summary>
    public Func<string?> Warnings { get; set; } = static () => null;

    /// <summary>Knows which timers have thrown. Null until the node has started.</summary>
    public TimerRetries? Timers { get; set; }

    /// <summary>It has a leader, and applies what that has committed.</summary>
    public bool IsUpToDate => !node.Core.Leader.IsNone && _hasCaughtUp && !IsFarBehind && !HasStoppedApplying && HasJoinedLeader;

    /// <summary>Its state machine has failed or diverged. It still votes and stores the log.</summary>
    public bool HasStoppedApplying => applying.Failure is not null;

    /// <summary>It leads, or has committed an entry of its leader's term, and all that the leader had at their first contact.</summary>
    private bool HasJoinedLeader => node.Core.Role == Role.Leader
        || (_leaderMet && node.Core.CommitIndex >= _leaderHad && node.Core.TermAt(node.Core.CommitIndex) == node.Core.Term);

    private bool IsFarBehind =>
        node.Core.Role != Role.Leader && (node.Core.IsJoining || _leaderHad - node.Core.AppliedIndex > node.Link.Settings.CatchUpMargin);

    /// <summary>
    /// True while the leader's state is arriving, and no caller can have timed out for that yet. A short lag is enough to need a snapshot
    /// if the leader's reserve is small, and that can happen to all followers at once.
    /// </summary>
    private bool IsBrieflyReceiving => _receiving > node.Core.CommitIndex && node.Now - _receivingSince < node.Link.Settings.ClientTimeout;

    /// <summary>A new stream gets its leader on all nodes at once, and must not take them all out until then.</summary>
    private bool HasStarted => _hasCaughtUp && !IsFarBehind && (node.Core.Role != Role.Leader || node.Core.IsReady)
        && !(node.Link.Definition.IsCatalog && catalogs.Named(node.Link.Definition.Name)?.WhyNotReady() is not null);

    public HealthFinding Read()
    {
        foreach (Func<MemberHealth, HealthFinding?> condition in Conditions)
        {
            if (condition(this) is { } found)
            {
                // Another warning must not hide that the node is no production.
                HealthFinding? mark = found.Health == StreamHealth.Degraded ? InCopy() : null;
                return mark is null ? found : found with { Why = $"{found.Why}. Also, {mark.Value.Why}" };
            }
        }

        return InCopy() ?? new(StreamHealth.Healthy, null);
    }

    /// <summary>
    /// Whether clients are served here with this health. A slow disk is no reason to send them elsewhere, since the others may have the
    /// same; one that does not answer is.
    /// </summary>
    public bool Serves(StreamHealth health) =>
        health is StreamHealth.Healthy or StreamHealth.Disputed or StreamHealth.SnapshotMismatch or StreamHealth.Conflict
            or StreamHealth.UnreadableStorage or StreamHealth.Degraded
        || (health == StreamHealth.SlowDisk && !disk.IsSilent);

    /// <summary>It lacks only a settled leader, and for no longer than an ordinary election takes. Calls wait for that.</summary>
    public bool IsChangingLeader(StreamHealth health) => node.Now - _changingSince < node.Link.Settings.ElectionTimeoutMin
        && (health == StreamHealth.NoLeader ? CatchingUp() is null && !disk.IsSilent : Serves(health));

    /// <summary>Notes whether a change of leader has begun or ended.</summary>
    public void NoteLeadership() =>
        _changingSince = node.Core is { Leader.IsNone: true } or { Role: Role.Leader, IsReady: false } ? _changingSince ?? node.Now : null;

    /// <summary>Another leader: what that one has committed is not known yet.</summary>
    public void OnNewLeader()
    {
        (_leaderMet, _receiving) = (false, LogIndex.Zero);
        disk.OnNewLeader();
    }

    /// <summary>What the leader had committed when this member met it: until that is applied here too, this member catches up.</summary>
    public void OnReceived(RaftInput.Received received)
    {
        if (received.From != node.Core.Leader || received.Message.Term != node.Core.Term)
        {
            return;
        }

        if (received.Message is AppendEntries append)
        {
            disk.OnAppend(append);
            if (!_leaderMet)
            {
                _leaderHad = append.Commit;
                _leaderMet = true;
                NoteProgress();
                LogChange();
            }
        }
        else if (received.Message is InstallSnapshot { Snapshot.Last.Index: var snapshot })
        {
            _leaderHad = _leaderMet ? LogIndex.Max(_leaderHad, snapshot) : snapshot;
            if (snapshot > node.Core.CommitIndex)
            {
                // A large state takes minutes to receive and load, and no read is answered meanwhile.
                _receivingSince = _hasCaughtUp ? node.Now : _receivingSince;
                _receiving = snapshot;
                _hasCaughtUp = false;
            }
        }
    }

    /// <summary>Looks at the member's progress: periodically, and for each status.</summary>
    public void Review()
    {
        bool mayApply = applying.Failure is null && !disk.IsSilent && _receiving <= node.Core.AppliedIndex
            && !applying.ServesBesideMigration && node.Link.CurrentCall?.LongWork is null;
        progress.Review(!mayApply || node.Core.Leader.IsNone || IsFarBehind || !_hasCaughtUp || WhyItLacksEntries is not null, mayApply);
        NoteLeadership();
        if (node.Core.Leader.IsNone && node.Now - _changingSince >= node.Link.Settings.ElectionTimeoutMax)
        {
            node.Link.OnLeaderless?.Invoke();
        }
        else if (node.Link.Status.AwaitsRollout && !node.Core.Leader.IsNone && HasStarted)
        {
            node.Link.Status.AwaitsRollout = false;
        }
    }

    public void OnCommit()
    {
        progress.OnMoved();
        if (_changingSince is not null)
        {
            NoteLeadership();
        }
    }

    public void OnApplied()
    {
        progress.OnMoved();
        NoteProgress();
        if (_logged == StreamHealth.CatchingUp)
        {
            LogChange();
        }
    }

    /// <summary>Writes a line when the member begins or ceases to take part. Elections have lines of their own.</summary>
    public void LogChange()
    {
        (StreamHealth health, string? why) = Read();
        bool serves = Serves(health);

        // Every start catches up for a moment.
        bool isStarting = health == StreamHealth.CatchingUp && !IsFarBehind;
        if (health == StreamHealth.NoLeader || isStarting || (health == _logged && serves == _loggedThatItServes))
        {
            return;
        }

        _logged = health;
        _loggedThatItServes = serves;
        if (!serves)
        {
            LogLines.TakesNoPart(node.Log, node.Link.Id, node.Link.Self, why!);
        }
        else if (health == StreamHealth.SlowDisk)
        {
            LogLines.DiskIsSlow(node.Log, node.Link.Id, node.Link.Self, why!);
        }
        else if (health == StreamHealth.Degraded)
        {
            HealthLogLines.Degraded(node.Log, node.Link.Id, node.Link.Self, why!);
        }
        else if (health == StreamHealth.Healthy)
        {
            LogLines.TakesPartAgain(node.Log, node.Link.Id, node.Link.Self);
        }
    }

    /// <summary>
    /// A new leader does not know how much was committed before it, so its commit index alone proves nothing. An applied entry of its own
    /// term does (Raft paper section 8).
    /// </summary>
    private void NoteProgress()
    {
        RaftCore core = node.Core;
        _hasCaughtUp = _hasCaughtUp
            || ((core.Role == Role.Leader || (_leaderMet && core.AppliedIndex >= _leaderHad))
                && core.TermAt(core.AppliedIndex) == core.Term);
    }

    private HealthFinding? StoppedApplying()
    {
        if (applying.Failure is not { } why)
        {
            return null;
        }

        Faults faults = applying.FailureHealth == StreamHealth.Failed ? Faults.StateMachineFailed | node.Link.Gate.Fault : Faults.None;
        return new(applying.FailureHealth, why) { Faults = faults };
    }

    private HealthFinding? Removed() =>
        node.Core is { IsRemoved: true, HasLostJournal: false } && WhyItLacksEntries is { } why ? new(StreamHealth.Removed, why) : null;

    private HealthFinding? LacksEntries()
    {
        if (WhyItLacksEntries is not { } why)
        {
            return null;
        }

        string? restore = MembershipText.WhyItMayNeedRestore(node.Core, node.Link);
        return new(StreamHealth.Failed, restore is null ? why : $"{why}. Also, {restore}")
        {
            Faults = FaultCodes.OfLog(node) | FaultCodes.OfEmptyLog(node),
        };
    }

    private HealthFinding? Stalled() => progress.WhyStalled is { } why ? new(StreamHealth.Stalled, why) : null;

    private HealthFinding? Degraded() =>
        (applying.Migration?.Describe(node.Now) ?? LongWork() ?? Shortage() ?? node.Core.HealingStatus ?? progress.WhyDegraded
            ?? node.Link.Status.HeldMigration ?? node.Link.ClientWarning ?? Warnings()) is { } why
            ? new(StreamHealth.Degraded, why)
            : null;

    // All members apply it at once. If they were unready for that, the whole service would be gone.
    private string? LongWork() => node.Link.CurrentCall is { LongWork: not null, IsHung: true } call ? call.ToString() : null;

    // A catalog speaks for its tenants, which would all say the same.
    private string? Shortage() => !node.Link.Definition.IsDeclared ? null
        : node.Link.Resources.WhyDiskFull ?? (node.Link.Definition.IsCatalog ? node.Link.Resources.WhyFilesLow : null);

    private HealthFinding? NoLeader()
    {
        if (!node.Core.Leader.IsNone)
        {
            return null;
        }

        string why = MembershipText.WhyNoLeader(node.Core, node.Link);
        Faults faults = FaultCodes.OfFounding(node) | FaultCodes.OfEmptyLog(node);
        if (node.Core.LastEntry.Index < node.Core.Options.KnownCommitted)
        {
            why = $"{why}; this member {MemberFaults.BehindBackups}, up to index {node.Core.Options.KnownCommitted}";
            faults |= Faults.BehindBackups;
        }

        return new(StreamHealth.NoLeader, WithQuarantines(WithConflicts(why))) { Faults = faults };
    }

    private HealthFinding? DiskPreventsCatchingUp() => !_hasCaughtUp && disk.IsSilent ? new(StreamHealth.SlowDisk, disk.WhySlow) : null;

    // If it were ready, a rollout would stop one of the remaining voters.
    private HealthFinding? AwaitsVote() =>
        node.Core.Membership.Healing is { Kind: not MemberKind.Learner } member && member.Id == node.Link.Self
            ? new(StreamHealth.CatchingUp, "this member lost its data and is being healed: it waits for the leader to give its vote back")
            : null;

    private HealthFinding? CatchingUp()
    {
        bool isBehind = IsFarBehind || (!_hasCaughtUp && !IsBrieflyReceiving);
        string? why = isBehind ? WhyBehind() : applying.WhyUnchecked;
        return why is null ? null : new(StreamHealth.CatchingUp, why);
    }

    private HealthFinding? Uncompared() => applying.WhyUncompared is { } why ? new(StreamHealth.Degraded, why) : null;

    private HealthFinding? NotBackedUp() =>
        node.Link.Definition.IsDeclared && node.Link.Resources.Backups?.Invoke().Problem is { } why
            ? new(StreamHealth.Degraded, why)
            : null;

    private HealthFinding? RestoredWithOtherSqlite() => node.Link.Status.RestoreWarning is { } why ? new(StreamHealth.Degraded, why) : null;

    // It comes last, because it may last until the next deployment and must hide no other warning.
    private HealthFinding? FailedTimers() => Timers?.WhyFailed is { } why ? new(StreamHealth.Degraded, why) : null;

    private HealthFinding? InCopy() => node.Link.Definition switch
    {
        { IsInCopy: true, IsDeclared: true } => new(StreamHealth.Degraded, CopyMarker.Reason),
        { IsInRehearsal: true, IsDeclared: true } stream => new(StreamHealth.Degraded, CopyMarker.RehearsalReason(stream.RunsNoJobs)),
        _ => null,
    };

    private HealthFinding? SlowDisk() => disk.WhySlow is { } why ? new(StreamHealth.SlowDisk, why) : null;

    private HealthFinding? ConflictingHistory() =>
        node.Core.DescribeConflicts(node.Now) is { } why ? new(StreamHealth.Conflict, why) : null;

    private HealthFinding? DoubtfulState()
    {
        if (applying.WhyNoMajority is { } dispute && node.Link.Settings.ReadOnlyWhenDisputed)
        {
            return new(StreamHealth.Disputed, $"the stream takes no writes, because {dispute}");
        }

        if (applying.Dispute?.Reason is { } why)
        {
            return new(StreamHealth.Disputed, why);
        }

        return applying.SnapshotMismatch is { } mismatch ? new(StreamHealth.SnapshotMismatch, mismatch) : null;
    }

    private HealthFinding? UnreadableStorage() => node.Core.Fitness == Fitness.Impaired
        ? new(StreamHealth.UnreadableStorage, "this member cannot read the snapshot or entries that a follower needs: check its disk")
        : null;

    private string WhyBehind() =>
        _receiving > node.Core.AppliedIndex ? $"this member is receiving or loading the leader's state at index {_receiving}"
        : _leaderHad > node.Core.AppliedIndex
            ? $"this member has applied {node.Core.AppliedIndex}, and the leader had committed {_leaderHad} at first contact"
        : $"this member has applied {node.Core.AppliedIndex} since it started, and its log ends at index {node.Core.LastEntry.Index}";

    private string WithQuarantines(string reason) =>
        node.Link.Quarantines?.Explain(reason, node.Core.Membership.Members.Select(member => member.Address)) ?? reason;

    private string WithConflicts(string reason) =>
        node.Core.DescribeConflicts(node.Now) is { } conflicts ? $"{reason}; {conflicts}" : reason;
}
