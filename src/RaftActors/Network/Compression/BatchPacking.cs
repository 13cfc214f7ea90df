using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Configuration;

namespace RaftActors.Internal.Network.Compression;

/// <summary>
/// The compressed form of an <see cref="EntryBatch"/>, version 2 of it: the same header, where the body length is that of the compressed
/// body and the checksum that of the plain batch, then the entries as <see cref="PackedBytes"/>. Made once, by the leader; journals and
/// followers get the same bytes.
/// </summary>
internal static class BatchPacking
{
    public const byte Version = 2;

    /// <summary>
    /// Gives a batch its compressed form when it has none yet and is worth it. The node's actor calls this before it gives the batch to
    /// anybody, so that journal and peers see the same.
    /// </summary>
    public static void Pack(EntryBatch batch, StreamSettings settings)
    {
        if (settings.Compression == CompressionAlgorithm.Off)
        {
            // What came compressed is not stored so: an earlier version can open the journal of a node that has this off.
            batch.Packed = batch.Packed is null ? null : PackedBatch.None;
            return;
        }

        if (batch.Packed is not null)
        {
            return;
        }

        ReadOnlySpan<byte> plain = batch.Encoded.Span;
        byte[]? packed = PackedBytes.Pack(settings, plain[EntryBatch.HeaderSize..], EntryBatch.HeaderSize);
        if (packed is null)
        {
            batch.Packed = PackedBatch.None;
            return;
        }

        plain[..EntryBatch.HeaderSize].CopyTo(packed);
        packed[0] = Version;
        BinaryPrimitives.WriteInt32LittleEndian(packed.AsSpan(4), packed.Length - EntryBatch.HeaderSize);
        batch.Packed = new PackedBatch(packed);
    }

    /// <summary>What a peer or journal gets that can read both forms.</summary>
    public static ReadOnlyMemory<byte> Shortest(EntryBatch batch) => IsPacked(batch) ? batch.Packed!.Bytes : batch.Encoded;

    public static bool IsPacked(EntryBatch batch) => batch.Packed is { Bytes.IsEmpty: false };

    /// <summary>Reads a batch in either form.</summary>
    /// <param name="encoded">Exactly one batch.</param>
    /// <param name="most">The most bytes that it may have once it is plain.</param>
    /// <param name="batch">The batch, when the bytes are one.</param>
    /// <param name="error">What is wrong, when they are not.</param>
    public static bool TryDecode(
        ReadOnlyMemory<byte> encoded, int most, [NotNullWhen(true)] out EntryBatch? batch, [NotNullWhen(false)] out string? error)
    {
        ReadOnlySpan<byte> packed = encoded.Span;
        if (packed.Length < EntryBatch.HeaderSize || packed[0] != Version)
        {
            return EntryBatch.TryDecode(encoded, out batch, out error);
        }

        batch = null;
        if (BinaryPrimitives.ReadUInt32LittleEndian(packed[4..]) != (uint)(packed.Length - EntryBatch.HeaderSize))
        {
            error = $"compressed entry batch of {packed.Length} bytes says that it has another length";
            return false;
        }

        if (!PackedBytes.TryUnpack(packed[EntryBatch.HeaderSize..], most, EntryBatch.HeaderSize, out byte[]? plain, out error))
        {
            return false;
        }

        packed[..EntryBatch.HeaderSize].CopyTo(plain);
        plain[0] = 1;
        BinaryPrimitives.WriteInt32LittleEndian(plain.AsSpan(4), plain.Length - EntryBatch.HeaderSize);
        if (!EntryBatch.TryDecode(plain, out batch, out error))
        {
            return false;
        }

        batch.Packed = new PackedBatch(encoded);
        return true;
    }
}
