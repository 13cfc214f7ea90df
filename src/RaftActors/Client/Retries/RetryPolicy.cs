namespace RaftActors.Internal.Client.Retries;

/// <summary>The settings of a <see cref="RetryEngine"/>.</summary>
internal sealed record RetryPolicy
{
    /// <summary>The timeout of a call's first attempt.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Commands in flight, besides the limit that the session sets.</summary>
    public int MaxPipelined { get; init; } = int.MaxValue;

    /// <summary>Calls without an answer; further ones are refused.</summary>
    public int MaxOpen { get; init; } = int.MaxValue;

    /// <summary>
    /// The caller holds a <see cref="RaftSession"/>, and so is told when that expires or the stream is read-only. Otherwise the engine
    /// opens sessions as it needs them, and waits for read-only mode to end.
    /// </summary>
    public bool HasExplicitSession { get; init; }
}
