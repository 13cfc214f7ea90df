namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>What to restore from a backup folder. By default, the newest state of all streams.</summary>
internal sealed record RestoreTarget
{
    /// <summary>The moment, in Unix milliseconds.</summary>
    public long? Until { get; init; }

    /// <summary>A moment after the end of the backups means their newest state.</summary>
    public bool MayBeAfterEnd { get; init; }

    /// <summary>Other nodes restore the same target, at other times, and must get the same state.</summary>
    public bool IsForSeveralNodes { get; init; }

    /// <summary>The name or id of the only stream to restore.</summary>
    public string? Stream { get; init; }

    /// <summary>The last entry of that stream, in place of a moment.</summary>
    public long? Index { get; init; }

    /// <summary>The folder of one of the cluster's nodes; null to go by the time.</summary>
    public string? History { get; init; }

    /// <summary>Whether that is the stream. All are if none is named.</summary>
    public bool Names(Timeline stream) => Stream is null || Stream == stream.Row.Name || Stream == stream.Id.ToString();
}
