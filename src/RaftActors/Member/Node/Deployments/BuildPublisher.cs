using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Deployments;
using RaftActors.Features.Machines;
using RaftActors.Features.Migrations;
using RaftActors.Features.Versions;

namespace RaftActors.Internal.Members.Node.Deployments;

/// <summary>
/// A member's link to the finalizer. It keeps the <see cref="MemberBuild"/> up to date, so that a poll need not ask any stream.
/// </summary>
internal sealed class BuildPublisher(
    INode node, IActorRef self, FeatureContext member, Func<StreamHealth> health, Func<StreamHealth, bool> isServing, LocalBuilds builds)
{
    /// <summary>In election timeouts. Every deployment is blocked while a node restarts.</summary>
    private const int BlockedTimeouts = 10;

    private readonly VersionRaising _versions = member.Get<VersionRaising>();
    private readonly MigrationRound _migration = member.Get<MigrationRound>();
    private MemberBuild? _published;
    private (bool AwaitsDecision, bool Serves) _announced;
    private LogRules _applied = LogRules.None;
    private int _revision = -1;
    private bool _hasNews;

    /// <summary>Null unless nodes have kept this member's build from being finalized for too long.</summary>
    public string? WhyBlocked => Blockage is { } blocked
        ? $"the deployment has not been finalized for {(long)(node.Now - blocked.Since).TotalSeconds} s, so new logic and commands wait, "
            + $"and snapshots may: {builds.WaitsFor}"
        : null;

    // A catalog speaks for its tenants.
    private LocalBuilds.Blocked? Blockage =>
        builds.Blockage is { } blocked && _published is { Gap: BuildGap.Ahead } && node.Link.Definition.IsDeclared
        && node.Now - blocked.Since >= node.Link.Settings.ElectionTimeoutMax * BlockedTimeouts ? blocked : null;

    private int Revision => _versions.Revision + _migration.Revision;

    public static OwnBuild BuildOf(StreamDefinition stream, MachineTraits machine, LocalCatalogs catalogs, LocalBuilds builds)
    {
        string? catalog = stream.IsCatalog ? stream.Name : stream.Catalog;
        Build? tenants = stream.IsCatalog ? catalogs.Named(catalog)?.Build : null;
        return new(machine, builds, catalog, isTenant: stream.Catalog is not null, tenants);
    }

    /// <summary>Publishes what has changed. The result is what the features have to know about that, if anything.</summary>
    public IFeatureInput? Review()
    {
        Publish();
        if (!_hasNews)
        {
            return null;
        }

        if (_published is { Gap: BuildGap.Ahead, Serves: true, AwaitsDecision: false } && node.Link.Definition.IsDeclared)
        {
            builds.Finalizer.Tell(new ForFinalizer(new FollowerIsAhead()), ActorRefs.NoSender);
        }

        // After publishing: a decision that arrives from now on is announced to this member, and an earlier one is found then.
        (bool AwaitsDecision, bool Serves) before = _announced;
        (_hasNews, _announced) = (false, (_published!.AwaitsDecision, _published.Serves));
        return _announced.AwaitsDecision && before != _announced ? new LeaderViewChanged()
            : _announced.Serves && !member.Leads ? new FollowerServes()
            : null;
    }

    public void AskForDecision()
    {
        // The finalizer reads what is published.
        Publish();
        builds.Finalizer.Tell(new ForFinalizer(new DecisionWanted()), ActorRefs.NoSender);
    }

    public void Forward(TellFinalizer tell)
    {
        NodeMember via = new(node.Link.Id, node.Link.Self, node.Link.Settings.ToFeatureOptions());
        builds.Finalizer.Tell(new ForFinalizer(new DeploymentReceived(via, tell.From, tell.Message)));
    }

    public StreamStatus Complete(StreamStatus status)
    {
        status = status with { StateMachineVersion = member.Machine.Version, EffectiveVersion = member.Rules.Applied.Version };
        return _versions.IsRollbackPossible
            ? status with { IsRollbackPossible = true, FinalizationWaitsFor = builds.WaitsFor, BlockingNodes = Blockage?.Nodes ?? [] }
            : status;
    }

    /// <summary>Costs a member that serves only a few comparisons.</summary>
    private void Publish()
    {
        bool isStale = _revision != Revision;
        if (!isStale && _published is { Serves: true } && member.Failure is null && (!_published.IsBlank || member.Rules.IsBlank))
        {
            return;
        }

        StreamHealth now = health();
        (bool serves, bool isBlank, bool awaitsDecision) = (isServing(now), member.Rules.IsBlank, _versions.AwaitsDecision);
        if (!isStale && _published is { } last
            && (last.Health, last.Serves, last.IsBlank, last.AwaitsDecision) == (now, serves, isBlank, awaitsDecision))
        {
            return;
        }

        (_revision, _hasNews) = (Revision, true);
        _published = new MemberBuild(self, member.Build.Value, member.Build.Key, node.Core.Membership)
        {
            Class = member.Machine.Class?.Name ?? "",
            Finalized = _versions.Finalized,
            Gap = _versions.AppliedGap,
            IsBlank = isBlank,
            AwaitsDecision = awaitsDecision,
            Health = now,
            Since = _published?.Health == now ? _published.Since : node.Now,
            Serves = serves,
            Failure = member.Failure,
            Migration = _migration.Survey() is var (stage, since, error)
                ? new MigrationSurvey(node.Link.Definition.Label, stage, -since, error, _versions.IsBehindCluster)
                {
                    Catalog = node.Link.Definition.Catalog ?? "",
                }
                : null,
        };
        builds.Publish(node.Link, _published);
        ShareApplied();
    }

    private void ShareApplied()
    {
        if (ReferenceEquals(_applied, member.Rules.Applied))
        {
            return;
        }

        _applied = member.Rules.Applied;
        builds.Learn(_applied.Finalization);
        if (member.Build.StandsForTenants && member.Build.FinalizedIn(_applied) is { } tenants)
        {
            builds.Learn(node.Link.Definition.Name!, tenants);
        }
    }
}
