using System.Collections.Immutable;
using RaftActors.Features.Deployments;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Host.Deployments;

/// <summary>Answers a poll for this node, from what its members have published.</summary>
internal sealed class NodeSurvey(RaftStreams streams, NodeEnvironment environment) : INodeSurvey
{
    /// <summary>A tenant without a leader for this many election timeouts has lost its quorum. It follows when it has one again.</summary>
    private const int LeaderlessTimeouts = 15;

    /// <summary>For this many election timeouts, an exception casts doubt on a build that has applied no command yet.</summary>
    private const int DoubtTimeouts = 15;

    private const int MaxReason = 200;
    private const int MaxDecided = 8;

    public IEnumerable<NodeMember> Members =>
        from link in Declared
        let build = BuildOf(link)
        select new NodeMember(link.Id, link.Self, link.Settings.ToFeatureOptions())
        {
            Membership = build is { Health: not StreamHealth.Removed } ? build.Membership : StreamMembership.Empty,
            AwaitsDecision = build is { AwaitsDecision: true } || (link.Definition.IsCatalog && LeadsCanary(link.Definition.Label)),
            IsAhead = build is { Gap: BuildGap.Ahead, Serves: true },
        };

    private IEnumerable<StreamLink> Declared =>
        streams.Links.Where(link => link.Definition.Catalog is null).OrderBy(link => (link.Id, link.Self));

    public StreamLink? Find(NodeMember member) =>
        streams.Links.FirstOrDefault(link => link.Id == member.Stream && link.Self == member.Self);

    public NodeReport Take()
    {
        StreamLink[] declared = [.. Declared];
        string? absent = environment.Catalogs.Keys.Select(catalog => catalog.Name).Except(declared.Select(link => link.Definition.Name))
            .Min(StringComparer.Ordinal);
        string trouble = streams.IsShuttingDown ? "is shutting down" : absent is null ? "" : $"has not started catalog {absent}";
        return new NodeReport(
            streams.NodeId,
            environment.Settings.HoldsFinalization || declared.Any(link => link.Definition.IsInCopy),
            LogRules.CurrentFormat,
            trouble,
            streams.Builds.Latest,
            [.. declared.Select(Survey)])
        {
            Doubt = FindDoubt() ?? FindUndoneMigration() ?? "",
            Migrations = FindMigrations(),
        };
    }

    private static (string Trouble, bool HasStopped) TroubleOf(StreamLink link, MemberBuild? build)
    {
        string? failure = build is null ? link.Gate.WhyFinished
            : build.Failure is { } reason ? $"has stopped: {reason}"
            : build.Health == StreamHealth.Failed ? "has failed"
            : null;
        string? trouble = failure ?? build switch
        {
            not { Serves: true } when link.CurrentCall is { IsHung: true } call => $"hangs: {call}",
            null => "is starting",
            _ when link.Gate.IsShuttingDown => "is stopping",
            { Serves: true } => null,
            { Health: StreamHealth.NoLeader } => "has no leader",
            _ => "has not applied its log yet",
        };
        return trouble is null
            ? ("", false)
            : ($"stream {link.Definition.Label} {trouble[..Math.Min(trouble.Length, MaxReason)].TrimEnd('.')}", failure is not null);
    }

    /// <summary>
    /// A build that throws on every command stops no member if there is no old entry to replay, and no other build to disagree. A catalog's
    /// tenants run the same code, so one that has applied a command speaks for all.
    /// </summary>
    private string? FindDoubt() => streams.Links
        .GroupBy(link => link.Definition.Catalog is { } catalog ? $"catalog {catalog}" : $"stream {link.Definition.Label}")
        .Where(links => links.Any(HasThrownRecently) && !links.Any(link => link.Status.HasAppliedCommand))
        .Select(links => $"commands of {links.Key} throw, and none has succeeded with this build")
        .Min(StringComparer.Ordinal);

    private string? FindUndoneMigration() => MigrationHolds.Of(streams.ActorSystem).FindRepeated(streams)
        .Select(static found =>
            $"stream {found.Link.Definition.Label} would repeat its migration to version {found.Migration.Version}, {MemberFaults.Undone}")
        .Min(StringComparer.Ordinal);

    /// <summary>All that a decision waits for, and of the others a few that an operator has to hear of, the latest first.</summary>
    private ImmutableArray<MigrationSurvey> FindMigrations()
    {
        TimeSpan now = environment.Clock.Now;
        MigrationSurvey[] all =
        [
            .. streams.Links.OrderBy(link => (link.Id, link.Self)).Select(MigrationOf).OfType<MigrationSurvey>()
                .Select(migration => migration with { Age = migration.Age + now }),
        ];
        return
        [
            .. all.Where(m => m is { IsDecided: false, Catalog: "" }),
            .. all.Where(m => m is { IsDecided: false, Catalog: not "" }).GroupBy(m => m.Catalog)
                .SelectMany(tenants => tenants.OrderBy(m => m.Label, StringComparer.Ordinal).Take(PendingMigrations.Canaries)),
            .. all.Where(m => m is { IsDecided: true, Stage: not MigrationStage.Following } && m.Describe() is not null)
                .OrderBy(m => m.Age).Take(MaxDecided),
        ];
    }

    /// <summary>A tenant's followers count too: while its leader changes, no node may answer as the leader.</summary>
    private MigrationSurvey? MigrationOf(StreamLink link) => BuildOf(link) is { } build
        && (link.Definition.Catalog is null || !(link.Gate.IsStopping || HasNothingToProve(link, build))) ? build.Migration : null;

    /// <summary>A tenant that is led here may have to migrate before the decision, and only this node's finalizer can tell it to.</summary>
    private bool LeadsCanary(string catalog) => streams.Links.Any(link =>
        link.Definition.Catalog == catalog && BuildOf(link)?.Migration is { IsDecided: false, Stage: not MigrationStage.Following });

    private bool HasThrownRecently(StreamLink link) =>
        environment.Clock.Now - link.Status.CommandThrewAt < link.Settings.ElectionTimeoutMax * DoubtTimeouts;

    /// <summary>Null while the member has no running node.</summary>
    private MemberBuild? BuildOf(StreamLink link) => link.Gate.Node is null ? null : streams.Builds.Find(link);

    private MemberSurvey Survey(StreamLink link)
    {
        MemberBuild? build = BuildOf(link);
        (string trouble, bool hasStopped) = TroubleOf(link, build);
        MemberSurvey survey = new(link.Id, link.Self, link.Definition.Label) { Trouble = trouble, HasStopped = hasStopped };
        if (build is null)
        {
            return survey with { Required = [link.Self] };
        }

        if (build.Membership.Find(link.Self) is { Kind: MemberKind.LogOnly } || build.Health == StreamHealth.Removed)
        {
            // A log-only or removed member serves no clients, so its build does not matter.
            return survey with { Trouble = "", HasStopped = false };
        }

        LocalCatalog? catalog = link.Definition.IsCatalog ? environment.Catalogs.Named(link.Definition.Label) : null;
        ILookup<bool, NodeId> isOptional = build.Membership.Members.Concat(build.Membership.Outgoing).DistinctBy(m => m.Id)
            .ToLookup(m => m.Kind == MemberKind.LogOnly || catalog?.IsDrained(m.Id) == true, m => m.Id);
        survey = survey with
        {
            Key = build.Key,
            Class = build.Class,
            IsLearner = build.Membership.Find(link.Self) is { Kind: MemberKind.Learner },
            Version = build.Build.Version,
            SchemaHash = build.Build.SchemaHash,
            Gap = build.Gap,
            IsCurrent = build.Serves,
            Required = [.. isOptional[false]],
            Optional = [.. isOptional[true]],
        };
        return catalog is null ? survey : WithTenants(survey, catalog);
    }

    private MemberSurvey WithTenants(MemberSurvey survey, LocalCatalog catalog)
    {
        if (survey.Trouble.Length == 0 && catalog.WhyNotReady() is { } why)
        {
            survey = survey with { Trouble = $"catalog {survey.Label} is not ready: {why}" };
        }

        foreach (StreamLink link in streams.Links.Where(l => l.Definition.Catalog == survey.Label && !l.Gate.IsStopping).OrderBy(l => l.Id))
        {
            MemberBuild? build = BuildOf(link);
            if (build is { Failure: null } && HasNothingToProve(link, build))
            {
                continue;
            }

            if (build?.Gap > survey.Gap)
            {
                survey = survey with { Gap = build.Gap };
            }

            (string trouble, bool hasStopped) = TroubleOf(link, build);
            if (trouble.Length > 0 && (survey.Trouble.Length == 0 || (hasStopped && !survey.HasStopped)))
            {
                survey = survey with { Trouble = trouble, HasStopped = hasStopped };
            }
        }

        return survey;
    }

    /// <summary>The replica has no log to replay, is about to be deleted or replaced by the catalog, or has lost its quorum.</summary>
    private bool HasNothingToProve(StreamLink link, MemberBuild build) =>
        build.IsBlank || build.Health is StreamHealth.Removed or StreamHealth.Failed
        || (build.Health == StreamHealth.NoLeader
            && environment.Clock.Now - build.Since > link.Settings.ElectionTimeoutMax * LeaderlessTimeouts);
}
