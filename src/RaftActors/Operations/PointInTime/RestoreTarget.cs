namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>What to restore from a backup folder. By default, the newest state of all streams.</summary>
internal sealed record RestoreTarget
{
    /// <summary>The moment to restore, in Unix milliseconds; null for the newest state, or if <see cref="Index"/> is given.</summary>
    public long? Until { get; init; }

    /// <summary>True if an <see cref="Until"/> after the end of the backups means their newest state, instead of being refused.</summary>
    public bool MayBeAfterEnd { get; init; }

    /// <summary>
    /// True if other nodes restore the same target at other times, and must get the same state. The restore then checks whether the old
    /// cluster still writes to the folder.
    /// </summary>
    public bool IsForSeveralNodes { get; init; }

    /// <summary>The name or id of the only stream to restore; null for all.</summary>
    public string? Stream { get; init; }

    /// <summary>The index of the last entry to restore of <see cref="Stream"/>, in place of a moment.</summary>
    public long? Index { get; init; }

    /// <summary>
    /// Chooses among the clusters in a backup folder, by the name of one of its node folders; null to choose by the time.
    /// </summary>
    public string? History { get; init; }

    /// <summary>True if the target asks for this stream: by its name or id, or because it asks for all streams.</summary>
    public bool Names(Timeline stream) => Stream is null || Stream == stream.Row.Name || Stream == stream.Id.ToString();
}
