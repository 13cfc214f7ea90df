using RaftActors.Features.Answers;
using RaftActors.Features.Comparison;
using RaftActors.Features.Deployments;
using RaftActors.Features.Jobs;
using RaftActors.Features.Keys;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Features;

/// <summary>The list of the replicated features. Each may use those before it.</summary>
internal static class FeatureRegistry
{
    private static readonly Registration[] All =
    [
        // The messages about jobs have the kinds of those about dates, so they are decoded first.
        new(Node: [], Decode: JobMessages.Decode),
        new(Node: [m => new LeaderTime(m)], Tables: [() => new TimeTable()], Decode: DateMessages.Decode),
        new(
            Node: [m => new OwnVerdicts(m), m => new StateComparison(m), m => new ComparisonWatch(m)],
            Machine: [s => new StateHashing(s)],
            Decode: HashMessages.Decode),
        new(Node: [m => new ReplayCheck(m), m => new Checkpoints(m)]),
        new(Node: [m => new FinalizerLink(m)], Decode: DeploymentBody.Decode),
        new(Node: [m => new OwnMigration(m), m => new MigrationRound(m)], Decode: MigrationMessages.Decode),
        new(Node: [m => new VersionRaising(m), m => new MissingRules(m)], Decode: VersionMessages.Decode),
        new(Node: [m => new TimerRetries(m), m => new TimerFiring(m)], Tables: [() => new TimerTable()], Decode: RetryMessages.Decode),
        new(Node: [_ => new KeyLimit()], Tables: [() => new IdempotencyTable()]),
        new(Node: [m => new HoldChecks(m)], Tables: [() => new ReaderTable()], Decode: HoldMessages.Decode),
        new(Node: [m => new FailedCommand(m), m => new FailureJudge(m), m => new RepeatedFailures(m)], Decode: FailureMessages.Decode),
        new(
            Node: [m => new SkippedEntries(m), m => new SkipRequests(m)],
            Machine: [s => new EntryTrial(s)],
            Decode: SkipMessages.Decode),
        new(Node: [m => new AnswerLimiter(m)]),
        new(Node: [m => new RebuildSource(m), m => new StateRebuild(m)], Decode: RebuildMessages.Decode),
        new(Node: [m => new OwnJobs(m), m => new JobPlacement(m)]),
    ];

    public static void CreateFeatures(FeatureContext member)
    {
        foreach (Func<FeatureContext, Feature> create in All.SelectMany(feature => feature.Node))
        {
            member.Features.Add(create(member));
        }
    }

    public static MachinePart[] CreateParts(AppliedState state) => [.. All.SelectMany(f => f.Machine ?? []).Select(make => make(state))];

    public static FeatureTable[] CreateTables() => [.. All.SelectMany(feature => feature.Tables ?? []).Select(create => create())];

    /// <summary>Null if no feature knows the message, or it is damaged.</summary>
    public static ReplicaMessage? Decode(MessageFields fields) =>
        All.Select(feature => feature.Decode?.Invoke(fields)).FirstOrDefault(message => message is not null);

    /// <param name="Node">Its logic beside the Raft core.</param>
    /// <param name="Tables">Its replicated state, for a typed state machine.</param>
    /// <param name="Machine">Its logic beside the state machine.</param>
    /// <param name="Decode">Reads its messages between members.</param>
    private sealed record Registration(
        Func<FeatureContext, Feature>[] Node,
        Func<FeatureTable>[]? Tables = null,
        Func<AppliedState, MachinePart>[]? Machine = null,
        Func<MessageFields, ReplicaMessage?>? Decode = null);
}
