namespace RaftActors.Internal.Members.Snapshots;

/// <summary>Where the parts of a member's snapshots stand in a snapshot store.</summary>
/// <remarks>
/// A sequence number has room for 42 bits of the index and 20 for the block. A log gets beyond that only across a gap
/// (<see cref="Epochs"/>). So each further range of 2^42 indexes has a persistence id of its own. A store cannot list its ids, so a marker
/// under the first id, above all its snapshots, names each range in use.
/// </remarks>
internal readonly struct SnapshotNumbers(string persistenceId)
{
    /// <summary>The highest block number.</summary>
    public const int Header = (1 << BlockBits) - 1;

    /// <summary>The marker of a range has this number plus the range. Range 0 has none.</summary>
    public const long Markers = 3L << 61;

    /// <summary>The number of ranges up to index 2^53, which an epoch reaches in the year 2162: one for every 24 days.</summary>
    public const long UsualRanges = 1L << (53 - RangeBits);

    private const int BlockBits = 20;
    private const int RangeBits = 42;

    public static long RangeOf(LogIndex index) => index.Previous.Value >> RangeBits;

    /// <summary>The last index before a range.</summary>
    public static LogIndex Before(long range) => new(range << RangeBits);

    public static long NumberOf(LogIndex index, int block) => ((index - Before(RangeOf(index))) << BlockBits) | (long)block;

    public static (LogIndex Index, int Block) PartAt(long range, long number) =>
        (Before(range) + (number >> BlockBits), (int)(number & Header));

    // The range comes first, because Akka's local store finds files by the beginning of the id.
    public string IdOf(long range) => range == 0 ? persistenceId : $"range-{range}-of-{persistenceId}";

    public (string Id, long Number) PlaceOf(LogIndex index, int block) => (IdOf(RangeOf(index)), NumberOf(index, block));
}
