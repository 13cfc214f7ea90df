using System.Security.Cryptography;
using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Draws the plan of a seed. Each has its own subset of the disturbances, so that some meet often and others never.</summary>
internal static class RandomPlans
{
    private const Disturbance Mistakes = Disturbance.BadCommands | Disturbance.FatalCommand;

    // Seeds with these remainders have a backup folder. The divisor shares no factor with the length of the rotation.
    private const int BackupDivisor = 41;
    private static readonly uint[] BackupRemainders = [2, 6, 8, 12, 15, 19, 24, 27, 28, 33, 37];

    // Likewise for a replicated database.
    private const int BankDivisor = 33;
    private static readonly uint[] BankRemainders = [0, 2, 7, 12, 16, 18, 24, 27, 30];
    private static readonly uint[] PartsRemainders = [2, 12, 24];
    private static readonly uint[] OneCallRemainders = [8, 19, 30];

    // Every so many seeds begin with a false start, if their service fits.
    private const int FalseStartDivisor = 4;

    private static readonly Procedure[] Common =
    [
        .. Enum.GetValues<Procedure>()
            .Except([Procedure.RestoreMoment, Procedure.SeedAtStart, Procedure.LoseAnswers, Procedure.FalseStart, Procedure.Rehearse]),
    ];

    // The operator's procedures come more often than the long scripts of mistakes and failures.
    private static readonly Procedure[] Procedures =
    [
        .. Common, .. Common.Where(procedure => procedure is > Procedure.Wait and < Procedure.Storm),
        Procedure.FailMigration, Procedure.SlowMigration, Procedure.DeployMove, Procedure.LoseShards, Procedure.Demote, Procedure.Demote,
    ];

    // No other step reaches the code that these need, and most of them fit only some services. So each life has one.
    private static readonly Procedure[] Repairs =
    [
        Procedure.DamageLog, Procedure.DamageSnapshots, Procedure.HealDisk, Procedure.LoseTwoNodes, Procedure.Purge,
        Procedure.Downtime, Procedure.LoseStores, Procedure.RepairJournal, Procedure.CorrectSql,
    ];

    // Consecutive seeds take their first procedures from here in turn, so that a run of a few minutes misses none.
    private static readonly Procedure[] Rotation = [.. Procedures.Index().OrderBy(p => RandomOf(p.Index).Next()).Select(p => p.Item)];

    /// <summary>The first numbers of <see cref="Random"/> would be alike for neighbouring seeds.</summary>
    public static Random RandomOf(int seed) => new(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));

    public static Plan Draw(int seed)
    {
        Random random = RandomOf(seed);
        bool isLong = random.Next(100) == 0;
        Procedure first = Rotation[(uint)seed % Rotation.Length];

        // A state on disk has no replay that could be wrong.
        Plan plan = Enumerable.InfiniteSequence(0, 1).Select(_ => DrawService())
            .First(service => Fits(first, service) && !(first == Procedure.WrongReplay && service.IsOnDisk));
        Disturbance[] own =
        [
            Disturbance.None,
            .. Enum.GetValues<Disturbance>().Where(one => one != Disturbance.FolderFault && random.Next(RarityOf(one, plan)) == 0),
        ];
        Procedure[] possible = [.. Procedures.Where(procedure => Fits(procedure, plan))];
        Procedure[] others = random.GetItems([.. possible.Where(p => isLong || p < Procedure.Storm)], isLong ? 7 : OneOf(0, 0, 1));
        List<Step> drawn = [.. others.Prepend(first).SelectMany(WithSequel).Select(DrawStep)];
        if (!drawn.Exists(step => step.HasStorm) && random.Next(4) > 0)
        {
            drawn.Insert(random.Next(drawn.Count + 1), DrawStep(Procedure.Storm));
        }

        // A procedure without faults costs little, and ten minutes of lives then have each one more often.
        if (!plan.IsSharded)
        {
            Procedure any = OneOf([.. possible.Where(procedure => procedure is > Procedure.Wait and < Procedure.Storm)]);
            Procedure repair = OneOf([.. Repairs.Where(procedure => Fits(procedure, plan))]);
            drawn.InsertRange(0, WithSequel(any).Prepend(repair).Select(calm => new Step(calm, random.Next(120), Disturbance.None)));
        }

        drawn.InsertRange(0, DrawSpecialties(plan, random).Select(OnAllNodes));

        // It needs tiny limits, which the callers of the other scripts do not allow.
        if (drawn.TrueForAll(step => step.Procedure <= Procedure.Storm) && Fits(Procedure.LoseAnswers, plan) && random.Next(3) > 0)
        {
            drawn.Insert(0, OnAllNodes(Procedure.LoseAnswers));
        }

        if (seed % FalseStartDivisor == 0 && Fits(Procedure.FalseStart, plan))
        {
            drawn.Insert(0, new Step(Procedure.FalseStart, (int)((uint)seed / FalseStartDivisor % 120), Disturbance.None));
        }

        plan = plan with { Steps = [.. drawn] };
        plan = BankRemainders.Contains((uint)seed % BankDivisor) ? plan with { Setup = plan.Setup | Setup.EfCore } : plan;
        plan = PartsRemainders.Contains((uint)seed % BankDivisor) ? plan with { Setup = plan.Setup | Setup.Parts } : plan;
        bool isImmutable = seed % 2 == 0 && plan.Has(Disturbance.BadCommands);
        plan = isImmutable ? plan with { Setup = plan.Setup | Setup.Immutable } : plan;
        plan = BackupRemainders.Contains((uint)seed % BackupDivisor) ? WithBackups() : plan;
        return OneCallRemainders.Contains((uint)seed % BankDivisor) && !plan.IsSharded
            ? plan with { Setup = plan.Setup | Setup.OneCall, Steps = plan.Steps.Add(DrawStep(Procedure.SeedAtStart)) }
            : plan;

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];

        Setup OneIn(int lives, Setup word) => random.Next(lives) == 0 ? word : Setup.None;

        // From a pick of 60 on, a deployment reaches all nodes.
        Step OnAllNodes(Procedure procedure) => new(procedure, 60 + random.Next(60), Disturbance.None);

        // What shows whether the procedure has kept its promise.
        Procedure[] WithSequel(Procedure procedure) => procedure switch
        {
            Procedure.Backup => [procedure, Procedure.Restore],
            >= Procedure.Deploy and <= Procedure.DeployLogicOnly or Procedure.DeployMove =>
                [procedure, OneOf(Procedure.RollBack, Procedure.FinishDeployment)],
            Procedure.ReaderLeaves => [procedure, OneOf(Procedure.Replace, Procedure.Restore, Procedure.Add, Procedure.LoseDisk)],
            _ => [procedure],
        };

        Plan DrawService()
        {
            Setup setup = OneIn(2, Setup.Disk) | (OneIn(3, Setup.Wal) ^ Setup.Wal) | OneIn(2, Setup.Tiny) | OneIn(4, Setup.Idle)
                | OneIn(14, Setup.Sharded) | OneIn(4, Setup.Traced) | OneIn(4, Setup.Bytes) | OneIn(2, Setup.Unheld);
            setup |= setup.HasFlag(Setup.Sharded) ? OneIn(3, Setup.Seeds) : Setup.None;
            setup |= setup.HasFlag(Setup.Disk) ? Setup.None : OneIn(2, OneOf(Setup.Bare, Setup.Streamed));
            int nodes = OneOf(3, 3, 3, 4, 4, 5);
            return new(seed, nodes, random.Next(3) == 0, OneOf(7, 25, 60, 100_000, Plan.ByDefault), setup | (isLong ? 0 : Setup.Brief), []);
        }

        // The same life with a folder, which it restores at its end. Before that, two in five have commands skipped by an operator, and two
        // in five by the runtime. One in five restores twice, and one in three has rehearsed it.
        Plan WithBackups()
        {
            Step[] again = random.Next(5) == 0 ? [DrawStep(OneOf(possible)), DrawStep(Procedure.RestoreMoment)] : [];
            Disturbance fault = OneOf(Disturbance.None, Disturbance.FolderFault);
            Step[] skip = random.Next(5) < 2 ? [new Step(Procedure.Skip, random.Next(120), Disturbance.None)] : [];
            Step[] bad = random.Next(5) < 2 ? [new Step(Procedure.Wait, 0, Disturbance.BadCommands)] : [];
            Step[] rehearsal = seed % 3 == 0 ? [new Step(Procedure.Rehearse, 0, Disturbance.None)] : [];
            Step[] steps = [.. plan.Steps, .. rehearsal, .. skip, .. bad, DrawStep(Procedure.RestoreMoment), .. again];
            steps = Array.ConvertAll(steps, step => step with { Disturbance = step.Disturbance | (fault & AllowedIn(step.Procedure)) });

            // Only a restore without faults can use the setting.
            steps[^1] = random.Next(2) == 0 ? steps[^1] with { Disturbance = Disturbance.None } : steps[^1];
            Setup folder = Setup.Backups | OneIn(3, Setup.Unshared) | OneIn(3, Setup.Expiring);
            return plan with { Setup = plan.Setup | folder, Steps = [.. steps] };
        }

        Step DrawStep(Procedure procedure)
        {
            Disturbance all = own.Aggregate((a, b) => a | b) & AllowedIn(procedure);
            bool hasStorm = procedure == Procedure.Storm || all.HasFlag(Disturbance.Storm);
            return new(procedure, random.Next(120), hasStorm ? all : procedure > Procedure.Storm ? 0 : all & (OneOf(own) | OneOf(own)));
        }
    }

    public static Disturbance AllowedIn(Procedure procedure) => procedure switch
    {
        Procedure.Storm => ~Disturbance.Storm,

        // These scripts must know which writes the survivors have, or why the members have stopped.
        Procedure.Recover or Procedure.LoseTwoNodes or Procedure.Skip or Procedure.DeployBrokenBuild =>
            ~(Disturbance.Storm | Disturbance.Rollout | Disturbance.StoreError | Disturbance.Churn | Disturbance.Doubt | Mistakes),

        // These reason about a fixed set of tenants, and most of them also choose the build.
        Procedure.Restore or Procedure.FinishDeployment or Procedure.FailMigration or Procedure.RollBackTooLate =>
            ~(Disturbance.Churn | Disturbance.Rollout),
        Procedure.CorrectSql => ~Disturbance.Churn,

        // The model of the restored service is known only within bounds, until it has been checked. Its moment may lie in a storm.
        Procedure.RestoreMoment =>
            ~(Disturbance.Storm | Disturbance.Churn | Disturbance.Rollout | Disturbance.FatalCommand | Disturbance.Doubt),

        // These choose the build themselves.
        (>= Procedure.Deploy and <= Procedure.RollBack) or Procedure.DeployMove or Procedure.AddStream or Procedure.SlowMigration
            or Procedure.Misconfigure => ~Disturbance.Rollout,

        // These check that innocent callers succeed, which a second fault would excuse. Storms have their mistakes and faults together.
        > Procedure.Storm => Disturbance.None,

        // These have their own faults.
        Procedure.SeedAtStart or Procedure.LoseAnswers or Procedure.Downtime => Disturbance.None,
        _ => ~Disturbance.None,
    };

    public static bool Fits(Procedure procedure, Plan plan) => procedure switch
    {
        Procedure.LoseShards => plan.IsSharded,
        Procedure.Purge or Procedure.ReaderLeaves when plan.Setup.HasFlag(Setup.Unheld) => false,
        Procedure.RestoreMoment or Procedure.Rehearse => plan.HasBackups,
        Procedure.SeedAtStart => plan.Setup.HasFlag(Setup.OneCall) && !plan.IsSharded,
        Procedure.LoseAnswers => plan.Setup.HasFlag(Setup.Tiny) && !plan.IsSharded,

        // The guest would run on alone.
        Procedure.Downtime => !plan.IsSharded,

        // The other scripts expect a health that does not depend on Akka.Cluster.
        > Procedure.Storm when plan.IsSharded => false,

        // These compare, move or erase a state, which needs its snapshots.
        Procedure.Rebuild or Procedure.Purge or Procedure.DeployOtherResults when plan.App.State == StateKind.Bare => false,

        // Those states have no migration.
        Procedure.DeployMove or Procedure.SlowMigration or Procedure.FailMigration
            when plan.App.State is StateKind.Bare or StateKind.Streamed => false,
        Procedure.LoseStores or Procedure.CorrectSql => plan.IsOnDisk,
        Procedure.RepairJournal => plan.HasJournal,
        Procedure.MoveJournal => plan is { IsOnDisk: true, IsSharded: false },
        Procedure.DamageLog or Procedure.FalseStart => plan.Setup.HasFlag(Setup.Wal),
        Procedure.DeployMove or Procedure.DeployOtherResults => !plan.IsOnDisk,
        Procedure.BlockFinalization or Procedure.FailMigration or Procedure.SlowMigration => !plan.IsManual,
        Procedure.DeployBrokenBuild => !plan.Setup.HasFlag(Setup.Idle),

        // These demand a rate of writes that tiny windows do not allow.
        Procedure.SlowDisk or Procedure.SlowLink => !plan.Setup.HasFlag(Setup.Tiny),
        _ => true,
    };

    /// <summary>
    /// Some procedures reach their hardest case with one kind of service only, so such a service often begins with them. Each occurs in
    /// about one life of ten, so that ten minutes of lives are likely to meet it.
    /// </summary>
    private static List<Procedure> DrawSpecialties(Plan plan, Random random)
    {
        StateKind state = plan.App.State;
        (Procedure Procedure, bool Suits, int OneIn)[] specialties =
        [
            // Without snapshots and migrations, nothing else stops a wrong build.
            (Procedure.DeployBrokenBuild, state == StateKind.Bare, 1),
            (Procedure.Misconfigure, state == StateKind.Bare, 1),
            (Procedure.WrongReplay, state != StateKind.OnDisk, 4),
            (Procedure.BlockFinalization, true, 7),
            (Procedure.FillKeys, state == StateKind.Streamed, 3),
            (Procedure.FailMigration, state == StateKind.Saved, 3),
            (Procedure.DeployMove, state == StateKind.Saved, 2),
        ];
        List<Procedure> drawn =
        [
            .. specialties.Where(one => one.Suits && Fits(one.Procedure, plan) && random.Next(one.OneIn) == 0).Select(one => one.Procedure),
        ];
        if (plan.IsManual && drawn.Contains(Procedure.DeployMove))
        {
            drawn.Add(Procedure.FinishDeployment);
        }

        return drawn;
    }

    private static int RarityOf(Disturbance disturbance, Plan plan) => disturbance switch
    {
        Disturbance.Storm or Disturbance.Delays or Disturbance.Doubt or Disturbance.Churn or Disturbance.PowerLoss => 2,
        Disturbance.StoreError => plan.IsOnDisk ? 3 : 30,
        Disturbance.SaveError => plan.IsOnDisk ? 30 : 4,
        Disturbance.Outage => plan.IsSharded ? 2 : 8,
        Disturbance.FatalCommand or Disturbance.CrashTwice => 6,
        Disturbance.Rollout => 4,
        _ => 3,
    };
}
