namespace RaftActors.Features;

/// <summary>The stream's settings of the same names.</summary>
internal sealed record FeatureOptions
{
    public const long DefaultIdempotencyBytes = 128 << 20;
    public const long DefaultTimerBytes = 256 << 20;

    // Keys and timers share one section of a snapshot, which is loaded into one array.
    private const long MaxTableBytesInMemory = 512 << 20;
    private const long DefaultTableBytesOnDisk = 16L << 30;

    /// <summary>No setting: the names of the durable readers that this node's application has.</summary>
    public IReadOnlyList<string> DeclaredReaders { get; init; } = [];

    /// <summary>No setting: false on a copy that was restored for reading, whose state must stay as it was.</summary>
    public bool FiresTimers { get; init; } = true;

    public required TimeSpan HeartbeatInterval { get; init; }

    public required TimeSpan ElectionTimeoutMin { get; init; }

    public required TimeSpan ElectionTimeoutMax { get; init; }

    public required TimeSpan LongestSilence { get; init; }

    public required TimeSpan StateCheckInterval { get; init; }

    public int HistoryRevision { get; init; }

    public required TimeSpan SnapshotRetryInterval { get; init; }

    public required TimeSpan SnapshotTimeout { get; init; }

    public required TimeSpan IdempotencyKeyRetention { get; init; }

    /// <summary>Null for <c>auto</c>.</summary>
    public required long? MaxIdempotencyBytes { get; init; }

    /// <summary>Null for <c>auto</c>.</summary>
    public required long? MaxTimerBytes { get; init; }

    public required int MaxEntrySize { get; init; }

    public required int MaxBatchEntries { get; init; }

    public required long MaxBatchBytes { get; init; }

    public required int SnapshotReservedEntries { get; init; }

    public required long SnapshotReservedForReaders { get; init; }

    /// <summary>What to tell a user whose keys or timers have reached their limit.</summary>
    public static string HowToRaiseLimit(bool isOnDisk) =>
        isOnDisk ? "raise the limit" : "raise the limit (up to 512MiB in memory) or keep the state on disk";

    public long KeyLimit(bool isOnDisk) => Limit(MaxIdempotencyBytes, DefaultIdempotencyBytes, isOnDisk);

    public long TimerLimit(bool isOnDisk) => Limit(MaxTimerBytes, DefaultTimerBytes, isOnDisk);

    /// <summary>The bytes of events that a member keeps. The minimum serves readers that hardly lag, whatever the setting.</summary>
    public long EventLimit(bool isOnDisk) =>
        Math.Max(16 << 20, isOnDisk ? SnapshotReservedForReaders : Math.Min(SnapshotReservedForReaders / 4, MaxTableBytesInMemory));

    private static long Limit(long? set, long inMemory, bool isOnDisk) =>
        isOnDisk ? set ?? DefaultTableBytesOnDisk : Math.Min(set ?? inMemory, MaxTableBytesInMemory);
}
