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
    DeployMove,
    Purge,
    CorrectSql,
    RepairJournal,
    HealDisk,
    Storm,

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

    // From here on, changes to the application.
    AddStream,
    BlockFinalization,
    DeleteTenant,
    FailMigration,
    SlowMigration,
    DeployOtherResults,
    FillKeys,
}
