namespace RaftActors.Persistence.Format;

/// <summary>Bytes that are either here, or in a blob because they would not fit into a frame.</summary>
/// <param name="Blob">The blob's random ID; 0 if the bytes are inline.</param>
/// <param name="Length">The number of bytes.</param>
/// <param name="Inline">Empty for a blob. If it was decoded, it is a part of the encoded bytes.</param>
internal readonly record struct Content(long Blob, int Length, ArraySegment<byte> Inline)
{
    public bool IsBlob => Blob != 0;

    public int Parts => (Length + Limits.Part - 1) / Limits.Part;

    public static Content Of(byte[] bytes) => new(0, bytes.Length, bytes);

    public static Content InBlob(long blob, int length) => new(blob, length, ArraySegment<byte>.Empty);

    public static Content Read(BinaryReader from)
    {
        if (from.ReadNumber() is not 0 and var blob)
        {
            return ReadBlob(blob, from);
        }

        ArraySegment<byte> bytes = from.ReadSlice();
        return new(0, bytes.Count, bytes);
    }

    /// <summary>Returns the default for inline bytes, and stops before them.</summary>
    public static Content ReadIfBlob(BinaryReader from)
    {
        if (from.ReadNumber() is not 0 and var blob)
        {
            return ReadBlob(blob, from);
        }

        from.ReadCount();
        return default;
    }

    public void Write(BinaryWriter to)
    {
        to.WriteNumbers(Blob, Length);
        to.Write(Inline.AsSpan());
    }

    private static Content ReadBlob(long blob, BinaryReader from) =>
        InBlob(blob, from.ReadNumber() is > 0 and <= Limits.Snapshot and var length ? (int)length : throw new FormatException());
}
