namespace RaftActors.Protocol;

/// <summary>
/// An <see cref="EntryBatch"/> in compressed form, created once for journals and peers. The core carries it and does not look inside.
/// </summary>
/// <param name="bytes">The compressed batch, as it is stored and sent.</param>
internal sealed class PackedBatch(ReadOnlyMemory<byte> bytes)
{
    /// <summary>Marks a batch that does not compress, so that nobody tries again.</summary>
    public static PackedBatch None { get; } = new(default);

    /// <summary>The compressed batch, as it is stored and sent; empty for <see cref="None"/>.</summary>
    public ReadOnlyMemory<byte> Bytes { get; } = bytes;
}
