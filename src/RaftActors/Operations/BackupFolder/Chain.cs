namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>What a backup folder holds of a stream: all entries of a range, and the newest whole backup within it.</summary>
/// <param name="Start">The entries follow this index.</param>
/// <param name="End">The last entry.</param>
/// <param name="Whole">Null while there is none, so that nothing of the range can be restored.</param>
/// <param name="Bytes">About the size of the entries since that backup.</param>
internal sealed record Chain(long Start, long End, Chain.Root? Whole, long Bytes)
{
    public bool Touches(Chain other) => Start <= other.End && other.Start <= End;

    /// <summary>The union with a chain that <see cref="Touches"/> this one.</summary>
    public Chain Merge(Chain other)
    {
        Chain rooted = RankOf(other).CompareTo(RankOf(this)) > 0 ? other : this;
        return rooted with { Start = Math.Min(Start, other.Start), End = Math.Max(End, other.End) };

        static (long, long, long) RankOf(Chain chain) => (chain.Whole?.Index ?? -1, chain.Whole?.Time ?? 0, chain.End);
    }

    /// <summary>A whole backup.</summary>
    /// <param name="Index">Its last entry.</param>
    /// <param name="Time">When it was taken.</param>
    /// <param name="Version">Its effective state machine version.</param>
    /// <param name="Bytes">Its size before compression.</param>
    /// <param name="File">Its path within the backup folder; null for the empty state before a stream's first entry.</param>
    internal sealed record Root(long Index, long Time, int Version, long Bytes, string? File);
}
