namespace RaftActors.Coordination.Table;

/// <summary>The bounds on locks. Those that the table checks are replicated logic: changing one needs a state machine version.</summary>
internal static class LockLimits
{
    public const int NameBytes = 1024;
    public const int LocksPerNode = 100_000;
    public const int Locks = 1_000_000;
    public const int Sessions = 10_000;
    public const int Waiters = 1_000_000;
    public const int TurnsPerMessage = 1000;
    public const int SessionsPerAnswer = 16;

    public static readonly TimeSpan MinTimeout = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(1);
}
