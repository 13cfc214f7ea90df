namespace RaftActors.Persistence.Format;

/// <summary>Persistence IDs in the order of their bytes.</summary>
/// <param name="Items">The last may continue in the next page.</param>
/// <param name="Next">The request for that page; null at the end.</param>
internal sealed record UsagePage(IReadOnlyList<IdUsage> Items, Request.Usage? Next)
{
    public static UsagePage Decode(byte[] bytes) => Binary.Decode(bytes, static from => new UsagePage(
        from.ReadList(IdUsage.Read), from.ReadBytes() is [_, ..] next ? (Request.Usage)Request.Decode(next) : null));

    public byte[] Encode() => Binary.Encode(to =>
    {
        to.WriteList(Items, IdUsage.Write);
        to.WriteBytes(Next?.Encode());
    });
}
