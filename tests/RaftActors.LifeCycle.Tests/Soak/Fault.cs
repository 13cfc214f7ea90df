namespace RaftActors.LifeCycle.Tests.Soak;

internal enum Fault
{
    Kill,
    Restart,
    Freeze,
    KillTwo,
    LoseStores,
    Wipe,
}
