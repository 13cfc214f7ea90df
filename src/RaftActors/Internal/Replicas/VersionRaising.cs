using Akka.Actor;
using RaftActors.Internal.Common;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Versions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// On the leader: writes the finalized build into the log. It chooses the first one itself, and after that carries out what the cluster
/// has decided: a tenant follows its catalog's stream, and any other stream the node's finalizer.
/// </summary>
/// <remarks>
/// A blank stream does not wait for absent members. It has no history that they could have applied, and its first command should already
/// run under the rules of the members that founded it.
/// </remarks>
internal sealed class VersionRaising(INode node, ReplicaPeers peers, RuleEntries rules, Applying applying, OwnBuild own, LocalBuilds builds)
{
    private const int FoundingHeartbeats = 3;

    private readonly Dictionary<NodeId, VersionReport> _reports = [];
    private long _poll;
    private TimeSpan _polledAt;
    private TimeSpan? _readySince;
    private bool _mayFound;
    private Term _askedIn;

    /// <summary>The rules for the first command are not decided yet. A catalog's own commands do not wait for them.</summary>
    public bool IsFounding => _mayFound && (rules.IsBlank || (own.StandsForTenants && rules.AtEnd.IsNone));

    /// <summary>The rules are complete: this member applies the log, and has loaded its snapshot.</summary>
    public bool KnowsRules =>
        node.Core.AppliedIndex >= node.Core.LogBase.Index && node.Core.Membership.Find(node.Link.Self) is not { Kind: MemberKind.LogOnly };

    /// <summary>This member leads, and the log lacks its build.</summary>
    public bool AwaitsDecision => node.Core.Role == Role.Leader && !IsFounding && HasGap;

    /// <summary>The log lacks this member's build, and no other stream is known to have finalized that.</summary>
    public bool IsRollbackPossible => !rules.IsBlank && HasGap && !builds.Latest.Requires(own.Key, rules.AtEnd.Finalization);

    private bool HasGap => own.NeedsRules && KnowsRules && own.GapTo(rules.AtEnd) != BuildGap.None;

    public void OnRoleChanged()
    {
        _reports.Clear();
        _readySince = null;
        _mayFound = node.Core.Role == Role.Leader && own.NeedsRules && rules.IsBlank;
    }

    /// <summary>The leader, the membership or the process of a member has changed.</summary>
    public void OnViewChanged()
    {
        if (IsFounding)
        {
            // The reports stay: a founding may end without all answers, so it must not forget a lower version that it has heard of.
            _polledAt = node.Now;
            peers.SendToAll(new VersionPoll(++_poll));
            Found();
        }
        else if (AwaitsDecision && !Follow(new FinalizationDue()) && node.Link.Definition.Catalog is null)
        {
            builds.Finalizer.Tell(new DecisionWanted(), ActorRefs.NoSender);
        }
    }

    public void OnTimer()
    {
        if (IsFounding && node.Now - _polledAt < node.Link.Settings.ElectionTimeoutMin / 2)
        {
            Found();
        }
        else
        {
            OnViewChanged();
        }
    }

    /// <summary>
    /// This member's answer to a leader that founds the stream, or runs release 0.3.0. The latter raises the version as soon as all voters
    /// report a higher one, so it is told only what is finalized.
    /// </summary>
    public VersionReport Answer(VersionPoll poll)
    {
        Build? finalized = (rules.IsBlank || own.StandsForTenants ? own.InCluster : own.FinalizedIn(rules.AtEnd))?.Build;
        Build offered = finalized ?? own.Value;
        byte format = finalized is not null && own.Value.Format > 0 ? finalized.Format : LogRules.CurrentFormat;
        return new VersionReport(poll.Poll, Math.Min(own.Value.Version, offered.Version), format) { SchemaHash = offered.SchemaHash };
    }

    public void OnReport(NodeId from, VersionReport report)
    {
        if (IsFounding)
        {
            _reports[from] = report;
            Found();
        }
    }

    /// <summary>Appends the finalization that is due, if any. False if there is none.</summary>
    public bool Follow(FinalizationDue due)
    {
        if (!AwaitsDecision || applying.Failure is not null || Due(due) is not { } finalized)
        {
            return false;
        }

        if (rules.Append(own.RulesFor(finalized)) is null)
        {
            ReplicaTimer.Versions.Start(node, node.Link.Settings.ElectionTimeoutMin);
        }
        else if (node.Link.Definition.Catalog is null)
        {
            FinalizationLogLines.Finalizing(node.Log, node.Link.Id, node.Link.Self, finalized.By.Number);
        }

        return true;
    }

    /// <summary>
    /// On a follower that has caught up. Release 0.3.0 writes snapshots without the schema, so this member may lack one that the others
    /// have, and then only a new entry brings it back.
    /// </summary>
    public void AskForSchema()
    {
        if (_askedIn != node.Core.Term && HasGap && !rules.IsBlank && own.GapTo(rules.AtEnd) == BuildGap.Unrecorded)
        {
            _askedIn = node.Core.Term;
            peers.Send(node.Core.Leader, new VersionPoll(0));
        }
    }

    public void OnAskedForSchema()
    {
        if (KnowsRules && rules.AtEnd is { Schema.IsEmpty: false } known)
        {
            rules.Append(known with { Skipped = [] });
        }
    }

    private FinalizedBuild? Due(FinalizationDue due)
    {
        FinalizedBuild? current = own.FinalizedIn(rules.AtEnd);
        Finalization done = rules.AtEnd.Finalization;
        if (node.Link.Definition.Catalog is { } catalog)
        {
            return builds.OfTenants(catalog) is { } tenants && tenants.By.Number >= done.Number
                && tenants.Build.Version <= own.Value.Version && tenants.Build.GapTo(current!.Build) != BuildGap.None ? tenants : null;
        }

        Finalization decision = due.Decided is { } decided && node.Now <= due.Until ? decided : builds.Latest;
        return decision.Requires(own.Key, done) ? new FinalizedBuild(own.Value, decision) : null;
    }

    private void Found()
    {
        if (TryFound())
        {
            _mayFound = false;
        }
        else
        {
            ReplicaTimer.Versions.Start(node, node.Link.Settings.HeartbeatInterval);
        }
    }

    /// <summary>False when it has to be tried again later.</summary>
    private bool TryFound()
    {
        NodeId[] silent = [.. peers.Others.Where(id => !_reports.ContainsKey(id))];
        if (silent.Any(peers.IsOld))
        {
            return true;
        }

        if (silent.Length > 0)
        {
            _readySince ??= node.Core.IsReady ? node.Now : null;
            TimeSpan grace = silent.Any(peers.IsCurrent)
                ? node.Link.Settings.ElectionTimeoutMin
                : node.Link.Settings.HeartbeatInterval * FoundingHeartbeats;
            if (_readySince is not { } since || node.Now - since < grace)
            {
                return false;
            }
        }

        // Release 0.3.0 answers for the catalog's own state machine, not for the tenants'.
        if (own.StandsForTenants && _reports.Values.Any(r => r.SchemaHash is null))
        {
            return true;
        }

        LogRules first = own.RulesFor(FirstBuild());
        return first.IsNone || rules.Append(first) is not null;
    }

    /// <summary>What the cluster has finalized, or else what all founders support. Different schemas do not say which is older.</summary>
    private FinalizedBuild FirstBuild()
    {
        FinalizedBuild wanted = own.InCluster ?? new FinalizedBuild(own.Value, Finalization.None);
        int version = _reports.Where(r => node.Core.Membership.IsVoter(r.Key)).Select(r => r.Value.Version)
            .Append(own.Value.Version).Append(wanted.Build.Version).Min();
        byte format = _reports.Values.Select(r => r.Format).Append(own.Value.Format).Append(wanted.Build.Format).Min();
        bool isAgreed = version == wanted.Build.Version && format == wanted.Build.Format
            && peers.WithState.Where(_reports.ContainsKey).Select(id => _reports[id].SchemaHash)
                .All(hash => hash == 0 || hash == wanted.Build.SchemaHash);
        return isAgreed ? wanted : new FinalizedBuild(new Build(version, format, []), Finalization.None);
    }
}
