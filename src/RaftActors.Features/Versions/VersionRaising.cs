using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;

namespace RaftActors.Features.Versions;

/// <summary>
/// On the leader: writes the finalized build into the log. It chooses the first one itself, and after that carries out what the cluster
/// has decided: a tenant follows its catalog's stream, and any other stream the node's finalizer. A raise that migrates the state waits for
/// the <see cref="MigrationRound"/>.
/// </summary>
/// <remarks>
/// A blank stream does not wait for absent members. It has no history that they could have applied, and its first command should already
/// run under the rules of the members that founded it.
/// </remarks>
internal sealed class VersionRaising : Feature
{
    private const int FoundingHeartbeats = 3;

    private static readonly LogRules FirstFormat = LogRules.None with { Format = LogRules.FirstFormat };

    private readonly FeatureContext _member;
    private readonly RuleEntries _rules;
    private readonly OwnBuild _own;
    private readonly MigrationRound _migration;
    private readonly MemberPoll<VersionReport> _founders;
    private readonly FeatureTimer _retry;
    private TimeSpan? _readySince;
    private bool _mayFound;
    private bool _isAppendingFormat;
    private Term _askedIn;

    public VersionRaising(FeatureContext member)
    {
        (_member, _rules, _own, _migration) = (member, member.Rules, member.Build, member.Get<MigrationRound>());
        _founders = new(member, () => member.Peers.Others, member.Peers.HasAnswered);
        _retry = new FeatureTimer(member, OnViewChanged);
    }

    /// <summary>Rises whenever something may have changed that the node publishes for its finalizer.</summary>
    public int Revision { get; private set; }

    /// <summary>The rules for the first command are not decided yet. A catalog's own commands do not wait for them.</summary>
    public bool IsFounding => _mayFound && (_rules.IsBlank || (_own.StandsForTenants && _rules.AtEnd.IsNone));

    /// <summary>This member leads, and the log lacks its build.</summary>
    public bool AwaitsDecision => _member.Leads && !IsFounding && HasGap;

    /// <summary>The log lacks this member's build, and no other stream is known to have finalized that.</summary>
    public bool IsRollbackPossible => !_rules.IsBlank && HasGap && !_own.LatestDecision.Requires(_own.Key, _rules.AtEnd.Finalization);

    /// <summary>The cluster has finalized a build that the log still lacks.</summary>
    public bool IsBehindCluster => HasGap && Due(new FinalizationDue()) is not null;

    /// <summary>What holds at the end of the log; null while it is blank or the snapshot is being loaded.</summary>
    public FinalizedBuild? Finalized => _rules.IsBlank || !KnowsRules ? null : _own.FinalizedIn(_rules.AtEnd);

    /// <summary>The gap between this member's build and what it has applied.</summary>
    public BuildGap AppliedGap => _own.NeedsRules && KnowsRules ? _own.GapTo(_rules.Applied) : BuildGap.None;

    /// <summary>The rules are complete: this member applies the log, and has loaded its snapshot.</summary>
    public bool KnowsRules => _member.Raft.AppliedIndex >= _member.Raft.LogBase.Index && !HasStartedWithoutState
        && _member.Raft.Membership.Find(_member.Self) is not { Kind: MemberKind.LogOnly };

    /// <summary>The core then counts the snapshot as applied, although its rules were never read.</summary>
    private bool HasStartedWithoutState =>
        _member.Stopped is { Suspects: null } && _rules.Applied.IsNone && _member.Raft.LogBase.Index > LogIndex.Zero;

    private bool HasGap => _own.NeedsRules && KnowsRules && _own.GapTo(_rules.AtEnd) != BuildGap.None;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                OnRoleChanged();
                OnMembershipChanged();
                break;
            case MembershipChanged:
                OnMembershipChanged();
                break;
            case RulesLogged or RulesApplied or StateReplaced:
                Revision++;
                break;
            case PeerSeen when _member.Leads:
                Revision++;
                OnViewChanged();
                break;
            case LeaderViewChanged:
                OnViewChanged();
                break;
            case FollowerServes:
                AskForSchema();
                break;
            case FinalizationDue due:
                Follow(due);
                break;
            case AppendEnded { By: Purpose purpose } ended:
                OnAppended(purpose, ended.Last is not null);
                break;
            case AppendEnded { By: LogRules }:
                _isAppendingFormat = false;
                break;
            case ReplicaEnvelope { Message: VersionPoll poll } envelope when envelope.IsFromLeader(_member.Raft):
                _member.Peers.Send(envelope.From, Report(poll));
                break;
            case ReplicaEnvelope { Message: VersionPoll } envelope when envelope.IsToLeader(_member.Raft):
                RepeatSchema();
                break;
            case ReplicaEnvelope { Message: VersionReport report } envelope when envelope.IsToLeader(_member.Raft):
                _founders.Take(envelope.From, report.Poll, report);
                break;
        }
    }

    /// <summary>
    /// On a leader whose log names no typed format: appends the first one, which all members read, and nothing else of this build. That is
    /// no finalization, so it waits neither for absent members nor for the end of a hold.
    /// </summary>
    public void AppendFirstFormat()
    {
        if (KnowsRules && !_isAppendingFormat)
        {
            _isAppendingFormat = true;
            _member.Append(FirstFormat, FirstFormat.ToEntry());
        }
    }

    private void OnRoleChanged()
    {
        _readySince = null;
        _mayFound = _member.Leads && _own.NeedsRules && _rules.IsBlank;

        // One round for the whole term: a founding may end without all answers, so it must not forget a lower version that it has heard of.
        _founders.Begin(1, new VersionPoll(1));
    }

    private void OnMembershipChanged()
    {
        Revision++;
        if (_member.Leads && _own.NeedsRules)
        {
            // The current step of the Raft core must end before an entry is appended.
            _member.Post(new LeaderViewChanged());
        }
    }

    /// <summary>The leader, the membership or the process of a member has changed.</summary>
    private void OnViewChanged()
    {
        if (IsFounding)
        {
            _founders.AskAll();
            if (!_founders.IsWaiting)
            {
                _founders.RepeatUntil(HaveFoundersReported, Found);
            }
        }
        else if (AwaitsDecision && !Follow(new FinalizationDue()) && (!_own.IsTenant || _migration.Survey() is not null))
        {
            _member.Emit(new WantDecision());
        }
    }

    /// <summary>This member's answer to a leader that founds the stream. It offers no more than the cluster has finalized.</summary>
    private VersionReport Report(VersionPoll poll)
    {
        Build? finalized = (_rules.IsBlank || _own.StandsForTenants ? _own.InCluster : _own.FinalizedIn(_rules.AtEnd))?.Build;
        Build offered = finalized ?? _own.Value;
        byte format = finalized is not null && _own.Value.Format > 0 ? finalized.Format : LogRules.CurrentFormat;
        return new VersionReport(poll.Poll, Math.Min(_own.Value.Version, offered.Version), format) { SchemaHash = offered.SchemaHash };
    }

    /// <summary>Appends the finalization that is due, or first has the state migrated. False if there is none.</summary>
    private bool Follow(FinalizationDue due)
    {
        if (!AwaitsDecision || _member.Failure is not null || Due(due) is not { } finalized)
        {
            return false;
        }

        LogRules rules = _own.RulesFor(finalized);
        if (_migration.Allows(rules.Version))
        {
            _member.Append(new Purpose(finalized.By), EntryOf(rules));
        }
        else if (IsBehindCluster)
        {
            _migration.BeginDecided(rules.Version);
        }

        return true;
    }

    /// <summary>The entry for these rules. One that raises the version gets the seed of its migration, if all members read seeds.</summary>
    private ProposedEntry EntryOf(LogRules rules)
    {
        bool isSeeded = rules.Format >= LogRules.SeededFormat && rules.Version > _rules.AtEnd.Version;
        return (rules with { Seed = isSeeded ? _migration.SeedForRaise() : 0 }).ToEntry();
    }

    private FinalizedBuild? Due(FinalizationDue due)
    {
        Finalization done = _rules.AtEnd.Finalization;
        if (_own.IsTenant)
        {
            return _own.InCatalog is { } tenants && tenants.By.Number >= done.Number && tenants.Build.Version <= _own.Value.Version
                && tenants.Build.GapTo(_own.FinalizedIn(_rules.AtEnd)!.Build) != BuildGap.None ? tenants : null;
        }

        Finalization decision = due.Decided is { } decided && _member.Now <= due.Until ? decided : _own.LatestDecision;
        return decision.Requires(_own.Key, done) ? new FinalizedBuild(_own.Value, decision) : null;
    }

    private void OnAppended(Purpose purpose, bool isAccepted)
    {
        Revision++;
        if (!isAccepted)
        {
            _retry.Start(purpose.Decision is null ? _member.Options.HeartbeatInterval : _member.Options.ElectionTimeoutMin);
        }
        else if (purpose.Decision is null)
        {
            _mayFound = false;
        }
        else if (!_own.IsTenant)
        {
            VersionLogLines.Finalizing(_member, purpose.Decision.Number);
        }
    }

    /// <summary>
    /// On a follower that has caught up. Release 0.3.0 wrote snapshots without the schema, so this member may lack one that the others
    /// have, and then only a new entry brings it back.
    /// </summary>
    private void AskForSchema()
    {
        if (_askedIn != _member.Raft.Term && HasGap && !_rules.IsBlank && _own.GapTo(_rules.AtEnd) == BuildGap.Unrecorded)
        {
            _askedIn = _member.Raft.Term;
            _member.Peers.Send(_member.Raft.Leader, new VersionPoll(0));
        }
    }

    private void RepeatSchema()
    {
        if (KnowsRules && _rules.AtEnd is { Schema.IsEmpty: false } known)
        {
            _member.Append(this, (known with { Skipped = [] }).ToEntry());
        }
    }

    private bool HaveFoundersReported()
    {
        NodeId[] silent = _founders.Silent;
        if (!IsFounding || silent.Length == 0)
        {
            return true;
        }

        _readySince ??= _member.Raft.IsReady ? _member.Now : null;
        TimeSpan grace = silent.Any(_member.Peers.HasAnswered)
            ? _member.Options.ElectionTimeoutMin
            : _member.Options.HeartbeatInterval * FoundingHeartbeats;
        return _member.Now - _readySince >= grace;
    }

    private void Found()
    {
        if (IsFounding && _own.RulesFor(FirstBuild()) is { IsNone: false } first)
        {
            _member.Append(new Purpose(null), EntryOf(first));
            return;
        }

        _mayFound = false;
        Revision++;
    }

    /// <summary>What the cluster has finalized, or else what all founders support. Different schemas do not say which is older.</summary>
    private FinalizedBuild FirstBuild()
    {
        IReadOnlyDictionary<NodeId, VersionReport> reports = _founders.Reports;
        FinalizedBuild wanted = _own.InCluster ?? new FinalizedBuild(_own.Value, Finalization.None);
        int version = reports.Where(r => _member.Raft.Membership.IsVoter(r.Key)).Select(r => r.Value.Version)
            .Append(_own.Value.Version).Append(wanted.Build.Version).Min();
        byte format = reports.Values.Select(r => r.Format).Append(_own.Value.Format).Append(wanted.Build.Format).Min();
        bool isAgreed = version == wanted.Build.Version && format == wanted.Build.Format
            && _member.Peers.WithState.Where(reports.ContainsKey).Select(id => reports[id].SchemaHash)
                .All(hash => hash == 0 || hash == wanted.Build.SchemaHash);
        return isAgreed ? wanted : new FinalizedBuild(new Build(version, format, []), Finalization.None);
    }

    /// <summary>Why rules are appended: to carry out this decision, or without one to found the stream.</summary>
    private sealed record Purpose(Finalization? Decision);
}
