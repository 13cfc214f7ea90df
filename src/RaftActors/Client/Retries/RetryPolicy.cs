namespace RaftActors.Internal.Client.Retries;

/// <summary>The settings of a <see cref="RetryEngine"/>.</summary>
internal sealed record RetryPolicy
{
    /// <summary>The timeout of a call's first attempt.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The limit up to which the wait between a call's attempts doubles.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The most commands in flight in all sessions together. Each session's own limit applies too.</summary>
    public int MaxPipelined { get; init; } = int.MaxValue;

    /// <summary>The most calls that may be without an answer. Further ones are refused as overloaded.</summary>
    public int MaxOpen { get; init; } = int.MaxValue;

    /// <summary>
    /// True if the caller holds a <see cref="RaftSession"/>, and so is told when that expires or the stream is read-only. Otherwise the
    /// engine opens sessions as it needs them, and waits for read-only mode to end.
    /// </summary>
    public bool HasExplicitSession { get; init; }
}
