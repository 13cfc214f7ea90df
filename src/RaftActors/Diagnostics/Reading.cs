using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Diagnostics;

/// <summary>The value of one series of a <see cref="StreamGauge"/>.</summary>
/// <param name="Value">The value.</param>
/// <param name="Priority">Whether it is exported on a node with many streams.</param>
/// <param name="Tag">What tells it from the member's other series of this gauge, if there are any.</param>
internal readonly record struct Reading(
    long Value, ReadingPriority Priority = ReadingPriority.Detail, KeyValuePair<string, object?>? Tag = null)
{
    public static Reading Of(long value, bool isProblem, KeyValuePair<string, object?>? tag = null) =>
        new(value, isProblem ? ReadingPriority.Problem : ReadingPriority.Detail, tag);
}

/// <summary>What a gauge reads from one member.</summary>
internal readonly record struct MemberReadings(StreamContext Member, IEnumerable<Reading> Readings);

internal enum ReadingPriority
{
    /// <summary>Exported for the first <see cref="StreamGauge.DetailedMembers"/> members.</summary>
    Detail,

    /// <summary>Exported for every member, because alerts go by its absence.</summary>
    Presence,

    /// <summary>Exported for every member, because it shows that something is wrong.</summary>
    Problem,
}
