using System.Collections.Immutable;
using System.Globalization;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The procedures of the manual, and what happens to a service between them.</summary>
internal enum Procedure
{
    Wait,
    Restart,
    Deploy,
    DeployTypesOnly,
    DeployLogicOnly,
    FinishDeployment,
    RollBack,
    DeployBrokenBuild,
    Snapshot,
    Backup,
    Restore,
    Add,
    Drain,
    Replace,
    MoveNode,
    LoseDisk,
    LoseTwoNodes,
    Skip,
    Rebuild,
    Recover,
    ReaderLeaves,
    ReaderReturns,
    LoseStores,

    // From here on, the mistakes of an application.
    Throw,
    SlowQuery,
    EndlessQuery,
    HungApply,
    HungTenants,
    FullDisk,
    ReaderStops,
    CrashOnThrow,
    DeadlyCommand,
    WrongReplay,

    // From here on, the failures of a machine, which callers on the others must not notice.
    KillNode,
    FreezeNode,
    HungDisk,
    SlowDisk,
    SlowLink,

    // From here on, those that only a written plan takes, so that each seed keeps its steps.
    AddStream,
    BlockFinalization,
    DeleteTenant,
    FailMigration,
    SlowMigration,
    DeployOtherResults,
    DeployMove,
    FillKeys,
    Purge,
    CorrectSql,
    RepairJournal,
    HealDisk,
}

/// <summary>What else happens while a procedure runs.</summary>
[Flags]
internal enum Disturbance
{
    None = 0,
    Crash = 1,
    Partition = 2,
    KillTool = 4,
    Churn = 8,
    BadCommands = 16,
    SlowDisk = 32,
    SlowLink = 64,
}

/// <param name="Procedure">What the operator does.</param>
/// <param name="Pick">Decides the details: which node, how many, which backup.</param>
/// <param name="Disturbance">What interrupts it.</param>
internal sealed record Step(Procedure Procedure, int Pick, Disturbance Disturbance)
{
    public static Step Parse(string text) => text.Split('+') is [var head, .. var more] && head.Split(':') is [var name, .. var pick]
        ? new(
            Enum.Parse<Procedure>(name),
            pick is [var number] ? int.Parse(number, CultureInfo.InvariantCulture) : 0,
            more.Aggregate(Disturbance.None, (all, one) => all | Enum.Parse<Disturbance>(one)))
        : throw new FormatException(text);

    public override string ToString() =>
        $"{Procedure}:{Pick}{(Disturbance == Disturbance.None ? "" : $"+{Disturbance}".Replace(", ", "+", StringComparison.Ordinal))}";
}

/// <summary>The life of one service. Its text is <c>SEED NODES automatic|manual SNAPSHOT-EVERY [disk] STEP...</c>.</summary>
internal sealed record Plan(int Seed, int Nodes, bool IsManual, int SnapshotEvery, bool IsOnDisk, ImmutableArray<Step> Steps)
{
    private const int Length = 10;

    // Those that others depend on come more often.
    private static readonly Procedure[] InMemory =
    [
        .. Enum.GetValues<Procedure>().Where(procedure => procedure < Procedure.LoseStores),
        Procedure.RollBack, Procedure.Backup, Procedure.Restore, Procedure.Replace,
    ];

    private static readonly Procedure[] OnDisk = [.. InMemory, Procedure.LoseStores, Procedure.LoseStores, Procedure.LoseStores];

    private static readonly Procedure[] Mistakes =
        [.. Enum.GetValues<Procedure>().Where(procedure => procedure is >= Procedure.Throw and < Procedure.KillNode)];

    private static readonly Procedure[] Failures =
        [.. Enum.GetValues<Procedure>().Where(procedure => procedure is >= Procedure.KillNode and <= Procedure.SlowLink)];

    private static readonly Procedure[] WithBadCommands =
    [
        Procedure.Deploy, Procedure.DeployTypesOnly, Procedure.DeployLogicOnly, Procedure.FinishDeployment, Procedure.RollBack,
        Procedure.Restart, Procedure.Snapshot, Procedure.Backup, Procedure.Restore, Procedure.Add, Procedure.Drain, Procedure.Replace,
        Procedure.MoveNode, Procedure.LoseDisk, Procedure.LoseStores,
    ];

    public static Plan Draw(int seed)
    {
        Random random = new(seed);
        Disturbance[] faults = [Disturbance.None, Disturbance.None, Disturbance.Crash, Disturbance.Partition, Disturbance.KillTool];
        bool isOnDisk = seed % 2 == 0;
        Plan plan = new(seed, 3 + random.Next(3), random.Next(2) == 0, random.GetItems([25, 25, 100, 100_000], 1)[0], isOnDisk,
        [
            .. random.GetItems(isOnDisk ? OnDisk : InMemory, Length).Select(procedure => new Step(
                procedure, random.Next(120), random.GetItems(faults, 1)[0] | (random.Next(3) == 0 ? Disturbance.Churn : 0))),
        ]);
        Step mistake = new(random.GetItems(Mistakes, 1)[0], random.Next(120), Disturbance.None);
        Step[] steps = [.. plan.Steps.Insert(random.Next(Length), mistake).Select(AddBadCommands)];

        // Drawn last and taken last, so that the steps before them are those that a seed has always had.
        Disturbance slowness = random.Next(2) == 0 ? Disturbance.SlowDisk : Disturbance.SlowLink;
        Step slowed = new(random.GetItems(isOnDisk ? OnDisk : InMemory, 1)[0], random.Next(120), slowness);
        return plan with { Steps = [.. steps, slowed, new(random.GetItems(Failures, 1)[0], random.Next(120), Disturbance.None)] };

        // With a second fault, a decision may need the operator in the middle of the procedure.
        Step AddBadCommands(Step step) => WithBadCommands.Contains(step.Procedure)
            && (step.Disturbance & (Disturbance.Crash | Disturbance.Partition)) == 0 && random.Next(2) == 0
            ? step with { Disturbance = step.Disturbance | Disturbance.BadCommands }
            : step;
    }

    public static Plan Parse(string text)
    {
        string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        bool isOnDisk = words[4..] is ["disk", ..];
        return new(Number(0), Number(1), words[2] == "manual", Number(3), isOnDisk, [.. words[(isOnDisk ? 5 : 4)..].Select(Step.Parse)]);

        int Number(int at) => int.Parse(words[at], CultureInfo.InvariantCulture);
    }

    /// <summary>Plans that are one step or one disturbance shorter.</summary>
    public IEnumerable<Plan> Simpler() => Enumerable.Range(0, Steps.Length).Reverse().Select(i => this with { Steps = Steps.RemoveAt(i) })
        .Concat(Enumerable.Range(0, Steps.Length).Where(i => Steps[i].Disturbance != Disturbance.None)
            .Select(i => this with { Steps = Steps.SetItem(i, Steps[i] with { Disturbance = Disturbance.None }) }));

    public override string ToString() =>
        $"{Seed} {Nodes} {(IsManual ? "manual" : "automatic")} {SnapshotEvery} {(IsOnDisk ? "disk " : "")}{string.Join(' ', Steps)}";
}
