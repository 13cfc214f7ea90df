using System.Globalization;

namespace RaftActors.Bench;

/// <summary>What it took to take, send or load a snapshot, and what clients noticed meanwhile.</summary>
internal sealed record StateResult(string System, string Load, long Bytes, double Seconds)
{
    /// <summary>The largest resident memory of the leader's process, and how much more that is than right before.</summary>
    public long LeaderPeakBytes { get; init; }

    public long LeaderGrownBytes { get; init; }

    /// <summary>The largest resident memory of the process that loads the snapshot; 0 when none does.</summary>
    public long FollowerPeakBytes { get; init; }

    public double EntriesPerSecond { get; init; }

    public long Errors { get; init; }

    public double WorstP99Ms { get; init; }

    public string ToJson() => string.Create(
        CultureInfo.InvariantCulture,
        $"{{\"system\":\"{System}\",\"load\":\"snapshot of {Bytes / 1e6:F0} MB, {Load}\",\"seconds\":{Seconds:F1},\"mb_per_s\":{Bytes / Seconds / 1e6:F0},\"leader_peak_mb\":{LeaderPeakBytes / 1e6:F0},\"leader_grown_mb\":{LeaderGrownBytes / 1e6:F0},\"follower_peak_mb\":{FollowerPeakBytes / 1e6:F0},\"entries_per_s\":{EntriesPerSecond:F0},\"worst_p99_ms\":{WorstP99Ms:F1},\"errors\":{Errors}}}");
}
