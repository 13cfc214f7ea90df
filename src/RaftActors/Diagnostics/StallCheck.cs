namespace RaftActors.Internal.Diagnostics;

/// <summary>One look at whether work makes progress.</summary>
/// <param name="Now">The time.</param>
/// <param name="Limit">How long anything may wait.</param>
/// <param name="From">Time before this does not count, because another cause explains it.</param>
internal readonly record struct StallCheck(TimeSpan Now, TimeSpan Limit, TimeSpan From = default)
{
    /// <summary>Whatever has only waited or failed for this long is not healthy.</summary>
    public static readonly TimeSpan DefaultLimit = TimeSpan.FromSeconds(10);

    /// <summary>The seconds since then, if that is too long; otherwise null.</summary>
    public long? Overdue(TimeSpan? since) =>
        Now - since is { } waited && waited >= Limit && Now - From >= Limit ? (long)waited.TotalSeconds : null;
}
