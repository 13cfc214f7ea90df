namespace RaftActors.Protocol;

/// <summary>
/// The limits of one session. They are written into the entry that opens the session, so that every member uses the same, whatever its own
/// settings say.
/// </summary>
/// <param name="Timeout">How long a session may stay unused, in log time; whole milliseconds, above 0.</param>
/// <param name="MaxSessions">
/// Sessions of the stream, this one included, above 0. While there are more, the least recently used one is evicted.
/// </param>
/// <param name="MaxResults">
/// How many commands the session remembers, above 0: those with the highest serial numbers. A lower one that is not among them is refused.
/// </param>
/// <param name="MaxResultBytes">
/// The total size of their results, 0 or above. Beyond it the results with the lowest serial numbers are dropped, but the session still
/// knows that their commands were applied.
/// </param>
internal sealed record SessionLimits(TimeSpan Timeout, int MaxSessions, int MaxResults, int MaxResultBytes)
{
    /// <summary>The highest allowed timeout of a client session: how long it may stay unused before it expires.</summary>
    public static TimeSpan LongestTimeout { get; } = TimeSpan.FromDays(30);

    /// <summary>The highest allowed number of commands whose results one client session remembers for retries.</summary>
    public const int MostResults = 65_536;

    /// <summary>
    /// True if all limits are in their allowed ranges, and the timeout is whole milliseconds. Decoded limits are checked with it.
    /// </summary>
    internal bool IsPossible =>
        Timeout > TimeSpan.Zero && Timeout <= LongestTimeout && Timeout.Ticks % TimeSpan.TicksPerMillisecond == 0
        && MaxSessions > 0 && MaxResults is > 0 and <= MostResults && MaxResultBytes >= 0;
}
