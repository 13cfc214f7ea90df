namespace RaftActors.Protocol;

// How this member's history began, and which other histories it has met.
internal sealed partial class RaftCore
{
    /// <summary>The founding record; null while an empty member asks the listed nodes, or waits for a leader to add it.</summary>
    public Founding? Founding => _state.Founding;

    /// <summary>What an empty member waits for before it helps to found the stream, as text; null for any other.</summary>
    public string? WhyNotFounded => _founding.WhyNotFounded;

    /// <summary>Which nodes hold a separately founded history of this stream, as text; null when none is known to.</summary>
    /// <param name="now">The time, as for <see cref="Step"/>.</param>
    public string? DescribeConflicts(TimeSpan now) => _founding.Conflicts.Describe(now);
}
