using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The answer to <see cref="RaftStream.TakeSnapshotAsync"/>.</summary>
[JsonDerivedType(typeof(SnapshotCompleted), nameof(SnapshotCompleted))]
[JsonDerivedType(typeof(SnapshotFailed), nameof(SnapshotFailed))]
public abstract record SnapshotAnswer
{
    private protected SnapshotAnswer()
    {
    }
}

/// <summary>A snapshot is on disk.</summary>
/// <param name="Index">The last index that it covers.</param>
public sealed record SnapshotCompleted(LogIndex Index) : SnapshotAnswer;

/// <summary>No snapshot was taken, or the outcome is unknown; the log is unchanged.</summary>
/// <param name="Reason">The reason, as text.</param>
public sealed record SnapshotFailed(string Reason) : SnapshotAnswer
{
    /// <summary>
    /// True when nothing is wrong: the newest snapshot already covers all that the application has released (<see cref="ILogForwarder"/>).
    /// </summary>
    public bool IsNothingNew { get; init; }
}
