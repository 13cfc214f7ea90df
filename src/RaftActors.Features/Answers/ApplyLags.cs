namespace RaftActors.Features.Answers;

/// <summary>On the leader: a committed entry has waited too long for the state machine. The host repeats it while that lasts.</summary>
internal sealed record ApplyLags : IFeatureInput
{
    /// <summary>How long is too long: 50 ms by default, and more where the settings allow for long pauses.</summary>
    public static TimeSpan After(FeatureOptions options) =>
        TimeSpan.FromTicks(Math.Max(options.HeartbeatInterval.Ticks / 2, options.ElectionTimeoutMin.Ticks / 20));
}
