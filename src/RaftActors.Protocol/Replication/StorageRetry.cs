namespace RaftActors.Protocol;

/// <summary>How a leader retries storage that it cannot read. The core and the runtime both compile this file.</summary>
internal static class StorageRetry
{
    private const int MaxDoublings = 3;

    /// <summary>The wait before the next attempt. It doubles with each failure, up to a limit.</summary>
    public static TimeSpan Wait(TimeSpan electionTimeoutMax, int failures) => electionTimeoutMax * (1 << Math.Min(failures, MaxDoublings));

    /// <summary>Failures within this time of each other are one incident. It exceeds the longest wait.</summary>
    public static TimeSpan Incident(TimeSpan electionTimeoutMax) => 2 * Wait(electionTimeoutMax, MaxDoublings);
}
