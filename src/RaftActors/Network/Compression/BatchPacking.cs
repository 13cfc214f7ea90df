using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Configuration;

namespace RaftActors.Internal.Network.Compression;

/// <summary>
/// Compresses and decompresses an <see cref="EntryBatch"/>. The compressed form is version 2 of the batch format: the same header, with the
/// length of the compressed body and the checksum of the plain batch, then the entries as <see cref="PackedBytes"/>. The leader compresses
/// once; journals and followers get the same bytes.
/// </summary>
internal static class BatchPacking
{
    /// <summary>The first byte of a compressed batch. A plain batch begins with 1.</summary>
    public const byte Version = 2;

    /// <summary>
    /// Attaches the compressed form to a batch, if it has none yet and compression pays. With compression off, an existing one is removed.
    /// The node's actor calls this before it passes the batch on, so that the journal and the peers get the same bytes.
    /// </summary>
    public static void Pack(EntryBatch batch, StreamSettings settings)
    {
        if (settings.Compression == CompressionAlgorithm.Off)
        {
            // A batch that arrived compressed is stored plain, because this node's setting decides what its journal holds.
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

    /// <summary>
    /// Returns the batch's compressed bytes if it has any, and otherwise the plain ones; for a peer or journal that reads both forms.
    /// </summary>
    public static ReadOnlyMemory<byte> Shortest(EntryBatch batch) => IsPacked(batch) ? batch.Packed!.Bytes : batch.Encoded;

    /// <summary>True if the batch has a compressed form; false if compression was not tried or did not pay.</summary>
    public static bool IsPacked(EntryBatch batch) => batch.Packed is { Bytes.IsEmpty: false };

    /// <summary>
    /// Decodes a plain or compressed batch; false if the bytes are not a valid one. A compressed batch keeps these bytes, so that it need
    /// not be compressed again.
    /// </summary>
    /// <param name="encoded">Exactly one batch.</param>
    /// <param name="maxPlainBytes">The most bytes that the batch may have when it is decompressed.</param>
    /// <param name="batch">The batch, when the bytes are one.</param>
    /// <param name="error">What is wrong, when they are not.</param>
    public static bool TryDecode(
        ReadOnlyMemory<byte> encoded, int maxPlainBytes, [NotNullWhen(true)] out EntryBatch? batch, [NotNullWhen(false)] out string? error)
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

        if (!PackedBytes.TryUnpack(packed[EntryBatch.HeaderSize..], maxPlainBytes, EntryBatch.HeaderSize, out byte[]? plain, out error))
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
