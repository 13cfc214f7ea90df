using System.Security.Cryptography;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Draws the plan of a seed. Each has its own subset of the disturbances, so that some meet often and others never.</summary>
internal static class RandomPlans
{
    // Those that others depend on come more often.
    private static readonly Procedure[] Procedures =
    [
        .. Enum.GetValues<Procedure>(), Procedure.Deploy, Procedure.RollBack, Procedure.Backup, Procedure.Restore, Procedure.Replace,
        .. Enumerable.Repeat(Procedure.Storm, 20),
    ];

    private static readonly Procedure[] WithBadCommands =
    [
        Procedure.Deploy, Procedure.DeployTypesOnly, Procedure.DeployLogicOnly, Procedure.FinishDeployment, Procedure.RollBack,
        Procedure.Restart, Procedure.Snapshot, Procedure.Backup, Procedure.Restore, Procedure.Add, Procedure.Drain, Procedure.Replace,
        Procedure.MoveNode, Procedure.LoseDisk, Procedure.LoseStores, Procedure.DeployMove, Procedure.HealDisk,
    ];

    /// <summary>The first numbers of <see cref="Random"/> would be alike for neighbouring seeds.</summary>
    public static Random RandomOf(int seed) => new(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));

    public static Plan Draw(int seed)
    {
        Random random = RandomOf(seed);
        bool isLong = random.Next(20) == 0;
        Setup setup = OneOf(Setup.None, Setup.Disk) | OneOf(Setup.None, Setup.Wal) | OneOf(Setup.None, Setup.Tiny);
        Plan plan = new(seed, OneOf(3, 3, 4, 4, 5), random.Next(3) == 0, OneOf(7, 25, 25, 100_000), setup | (isLong ? 0 : Setup.Brief), []);
        Disturbance[] disturbances = [Disturbance.None, .. Enum.GetValues<Disturbance>().Where(_ => random.Next(2) == 0)];
        Procedure[] possible = [.. Procedures.Where(procedure => Fits(procedure, plan))];
        return plan with { Steps = [.. random.GetItems(possible, isLong ? 10 : OneOf(1, 2, 3)).Select(DrawStep)] };

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];

        Step DrawStep(Procedure procedure)
        {
            // Mistakes, failures and changes to the application check that innocent callers succeed, which a second fault would excuse.
            Step step = new(procedure, random.Next(120), procedure switch
            {
                Procedure.Storm => disturbances.Aggregate((all, one) => all | one),
                < Procedure.Storm => OneOf(disturbances) | OneOf(disturbances),
                _ => Disturbance.None,
            });

            // With a fault, a bad command may need the operator, who is free for that only in a storm.
            return procedure == Procedure.Storm || (WithBadCommands.Contains(procedure) && !step.Faults.Any())
                ? step
                : step with { Disturbance = step.Disturbance & ~Disturbance.BadCommands };
        }
    }

    private static bool Fits(Procedure procedure, Plan plan) => procedure switch
    {
        Procedure.LoseStores or Procedure.CorrectSql or Procedure.RepairJournal => plan.IsOnDisk,
        Procedure.DeployMove or Procedure.DeployOtherResults => !plan.IsOnDisk,
        Procedure.BlockFinalization or Procedure.FailMigration or Procedure.SlowMigration => !plan.IsManual,

        // These demand a rate of writes that tiny windows do not allow.
        Procedure.SlowDisk or Procedure.SlowLink => !plan.Setup.HasFlag(Setup.Tiny),
        _ => true,
    };
}
