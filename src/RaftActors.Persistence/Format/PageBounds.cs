namespace RaftActors.Persistence.Format;

/// <summary>Which page a reader wants.</summary>
/// <param name="After">The position that it has reached.</param>
/// <param name="UpTo">The last position that it wants.</param>
/// <param name="Seen">The highest offset that it relies on. The request is refused if a restore has lost that.</param>
/// <param name="MaxBytes">The size of the page. It has at least one item if there is one.</param>
internal readonly record struct PageBounds(long After, long UpTo, long Seen, long MaxBytes)
{
    public static PageBounds Read(BinaryReader from) =>
        new(from.ReadNumber(), from.ReadNumber(), from.ReadNumber(), Math.Min(from.ReadNumber(), Limits.Message));

    public void Write(BinaryWriter to) => to.WriteNumbers(After, UpTo, Seen, MaxBytes);
}
