namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>
/// What a backup folder holds of a stream: a range of entries without a gap, and the newest whole backup (a copy of the stream's complete
/// state) within it. A restore loads that backup and replays the later entries. It is stored as JSON, so the names of its properties are
/// part of the format.
/// </summary>
/// <param name="Start">The index before the first entry.</param>
/// <param name="End">The index of the last entry.</param>
/// <param name="Whole">The newest whole backup; null while there is none, so that nothing of the range can be restored.</param>
/// <param name="Bytes">About the size of the entries since that backup.</param>
internal sealed record Chain(long Start, long End, Chain.WholeBackup? Whole, long Bytes)
{
    /// <summary>No entries, and no state to start from.</summary>
    public static readonly Chain None = new(0, 0, null, 0);

    /// <summary>True if the two ranges of entries overlap or adjoin, so that their union has no gap.</summary>
    public bool Touches(Chain other) => Start <= other.End && other.Start <= End;

    /// <summary>
    /// Joins this range of saved entries with one that overlaps or adjoins it. The result keeps the newer of their whole backups.
    /// </summary>
    public Chain Merge(Chain other)
    {
        Chain withNewerWhole = RankOf(other).CompareTo(RankOf(this)) > 0 ? other : this;
        return withNewerWhole with { Start = Math.Min(Start, other.Start), End = Math.Max(End, other.End) };

        static (long, long, long) RankOf(Chain chain) => (chain.Whole?.Index ?? -1, chain.Whole?.Time ?? 0, chain.End);
    }

    /// <summary>Describes a whole backup: the stream's state at one index, from which a restore replays the later entries.</summary>
    /// <param name="Index">Its last entry.</param>
    /// <param name="Time">When it was taken, in Unix milliseconds.</param>
    /// <param name="Version">Its effective state machine version.</param>
    /// <param name="Bytes">Its size before compression.</param>
    /// <param name="File">Its path within the backup folder; null for the empty state before a stream's first entry.</param>
    internal sealed record WholeBackup(long Index, long Time, int Version, long Bytes, string? File);
}
