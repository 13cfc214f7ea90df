using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Configuration;

namespace RaftActors.Internal.Network.Compression;

/// <summary>
/// Compressed bytes as they stand in batches, snapshot blocks and frames: algorithm 1 (1 Zstandard, 2 LZ4), reserved 3, length of the plain
/// bytes 4, compressed bytes. A checksum is in what they are part of.
/// </summary>
internal static class PackedBytes
{
    public const int HeaderSize = 8;

    /// <summary>What is saved must be worth the work of those who read it.</summary>
    private const int MinGain = 8;

    /// <summary>Compresses, as the settings say.</summary>
    /// <param name="settings">Algorithm, level, and from which size on.</param>
    /// <param name="plain">The bytes.</param>
    /// <param name="inFront">How many bytes are to be left free in front.</param>
    /// <returns>Null when the bytes are to stay as they are.</returns>
    public static byte[]? Pack(StreamSettings settings, ReadOnlySpan<byte> plain, int inFront)
    {
        if (settings.Compression == CompressionAlgorithm.Off || plain.Length < settings.CompressionThreshold)
        {
            return null;
        }

        int most = plain.Length - (plain.Length / MinGain);
        byte[] room = ArrayPool<byte>.Shared.Rent(most);
        try
        {
            int length = Compressor.Compress(settings.Compression, settings.CompressionLevel, plain, room.AsSpan(0, most));
            if (length == 0)
            {
                return null;
            }

            byte[] packed = GC.AllocateUninitializedArray<byte>(inFront + HeaderSize + length);
            Span<byte> header = packed.AsSpan(inFront);
            BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)settings.Compression);
            BinaryPrimitives.WriteInt32LittleEndian(header[4..], plain.Length);
            room.AsSpan(0, length).CopyTo(header[HeaderSize..]);
            return packed;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(room);
        }
    }

    /// <summary>Makes the plain bytes again.</summary>
    /// <param name="packed">What <see cref="Pack"/> made, from anywhere.</param>
    /// <param name="most">More bytes than that are refused before there is room for them.</param>
    /// <param name="inFront">How many bytes are to be left free in front.</param>
    /// <param name="plain">The bytes, behind that room.</param>
    /// <param name="error">What is wrong with it.</param>
    public static bool TryUnpack(
        ReadOnlySpan<byte> packed, int most, int inFront, [NotNullWhen(true)] out byte[]? plain, [NotNullWhen(false)] out string? error)
    {
        plain = null;
        int length = packed.Length < HeaderSize ? -1 : BinaryPrimitives.ReadInt32LittleEndian(packed[4..]);
        if (length < 0 || length > most)
        {
            error = $"{packed.Length} compressed bytes that say they were {length}; allowed are up to {most}";
            return false;
        }

        byte[] bytes = GC.AllocateUninitializedArray<byte>(checked(inFront + length));
        Span<byte> target = bytes.AsSpan(inFront);
        if (!Compressor.TryDecompress((CompressionAlgorithm)packed[0], packed[HeaderSize..], target))
        {
            error = $"{packed.Length} compressed bytes that are damaged, or of a kind that this version does not know ({packed[0]})";
            return false;
        }

        error = null;
        plain = bytes;
        return true;
    }
}
