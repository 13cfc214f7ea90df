using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>
/// The log lines with which a node reports damage. The product repairs much of that by itself, and would so hide a defect that has caused
/// it. Each is therefore allowed only in a life whose plan has a cause for it.
/// </summary>
internal sealed class Alarms(Plan plan)
{
    private bool HasBadState =>
        plan.Has(Procedure.Rebuild, Procedure.DeployOtherResults, Procedure.WrongReplay, Procedure.DeployBrokenBuild);

    private bool HasBadStorage => plan.Has(Procedure.LoseStores, Procedure.DamageSnapshots, Procedure.DamageLog)
        || plan.Has(Disturbance.StoreError | Disturbance.DiskError);

    // A store that was never synced, that a restore has not written, or that only a wrong class expects.
    private bool MayLackStore => plan.Has(Procedure.Restore, Procedure.RestoreMoment, Procedure.Misconfigure)
        || plan.Has(Disturbance.PowerLoss | Disturbance.CrashTwice);

    private bool HasLostDisk => plan.Has(Procedure.LoseDisk, Procedure.HealDisk, Procedure.DamageLog);

    public void OnLogged(int eventId, string line)
    {
        (string What, bool HasCause)? alarm = eventId switch
        {
            98 or 99 => ("a divergence", HasBadState),
            25 or 109 or 542 or 580 or 772 => ("a damaged state", HasBadStorage || HasBadState),
            541 => ("a damaged state", HasBadStorage || HasBadState || MayLackStore),
            30 or 31 or 32 or 1030 => ("a lost log", HasLostDisk),
            602 or 770 or 820 or 822 => ("a reader's loss", HasBadStorage),
            600 or 601 => ("a wrong clock", plan.Has(Disturbance.ClockJump)),
            509 => ("damaged backups", HasLostDisk),
            757 => ("an old disk", HasLostDisk || plan.Has(Procedure.FalseStart)),
            16 => ("a bad frame", plan.Has(Procedure.MoveNode, Procedure.Restore, Procedure.RestoreMoment)),
            9 or 48 or 590 or 644 => ("a defect", false),
            _ => null,
        };
        ViolationException.ThrowUnless(alarm is not { HasCause: false }, $"{alarm?.What} without a cause", () => line);
    }
}
