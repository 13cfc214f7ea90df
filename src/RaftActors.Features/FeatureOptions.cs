namespace RaftActors.Features;

/// <summary>The stream's settings of the same names.</summary>
internal sealed record FeatureOptions
{
    public required TimeSpan HeartbeatInterval { get; init; }

    public required TimeSpan ElectionTimeoutMin { get; init; }

    public required TimeSpan ElectionTimeoutMax { get; init; }

    public required TimeSpan LongestSilence { get; init; }

    public required TimeSpan StateCheckInterval { get; init; }

    public required TimeSpan SnapshotRetryInterval { get; init; }

    public required TimeSpan SnapshotTimeout { get; init; }

    public required TimeSpan IdempotencyKeyRetention { get; init; }

    public required long MaxIdempotencyBytes { get; init; }

    public required long MaxTimerBytes { get; init; }

    public required int MaxEntrySize { get; init; }

    public required int MaxBatchEntries { get; init; }

    public required long MaxBatchBytes { get; init; }
}
