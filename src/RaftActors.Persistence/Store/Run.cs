namespace RaftActors.Persistence.Store;

/// <summary>Events of one entity whose numbers and offsets are both consecutive.</summary>
/// <param name="First">The number of the first.</param>
/// <param name="Offset">The offset of the first.</param>
/// <param name="Count">At least one.</param>
internal readonly record struct Run(long First, long Offset, long Count)
{
    /// <summary>The runs in one row. Changing it needs a new version of the state machine.</summary>
    public const int MaxInList = 32;

    public long Last => First + (Count - 1);

    public long LastOffset => Offset + (Count - 1);

    /// <summary>The part within these numbers; null if there is none.</summary>
    public Run? Within(long after, long upTo) =>
        after < Math.Min(Last, upTo) && First <= upTo && Math.Max(First, after + 1) is var first
            ? new Run(first, Offset + (first - First), Math.Min(Last, upTo) - first + 1)
            : null;
}
