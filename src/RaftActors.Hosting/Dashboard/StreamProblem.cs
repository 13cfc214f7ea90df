namespace RaftActors.Hosting.Dashboard;

/// <summary>Something that is wrong with a stream. The page lists each once, with the streams that have it.</summary>
/// <param name="Trouble">In a word or two.</param>
/// <param name="Node">The member that has it; null if the whole stream does.</param>
/// <param name="Reason">What a member says about it.</param>
internal sealed record StreamProblem(string Trouble, uint? Node, string? Reason)
{
    public string Key { get; } = $"{Trouble}@{Node}";
}

/// <summary>A stream as a whole, from the best to the worst.</summary>
internal enum Condition
{
    Healthy,

    /// <summary>It serves, but a member has trouble.</summary>
    Degraded,

    /// <summary>It has no quorum, or no member serves.</summary>
    Unavailable,
}
