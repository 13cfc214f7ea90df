using System.Buffers;
using K4os.Compression.LZ4;
using RaftActors.Configuration;
using ZstdSharp;

namespace RaftActors.Internal.Network.Compression;

/// <summary>The two algorithms behind one face. Thread-safe: Zstandard's tables belong to the thread.</summary>
internal static class Compressor
{
    private const int ProbeBytes = 4096;

    [ThreadStatic]
    private static ZstdSharp.Compressor? _zstd;

    [ThreadStatic]
    private static Decompressor? _unzstd;

    /// <summary>
    /// Compresses into the room that there is. What does not look as if it became smaller is not tried: photographs, or what a client has
    /// compressed already, cost two looks.
    /// </summary>
    /// <returns>How many bytes it has now; 0 when it did not fit, or was not tried.</returns>
    public static int Compress(CompressionAlgorithm algorithm, int level, ReadOnlySpan<byte> data, Span<byte> room) =>
        !MayShrink(data) ? 0
        : algorithm == CompressionAlgorithm.Lz4 ? Math.Max(0, LZ4Codec.Encode(data, room, Lz4LevelOf(level)))
        : CompressZstd(level, data, room);

    /// <summary>Whether the data is exactly what fills the room.</summary>
    public static bool TryDecompress(CompressionAlgorithm algorithm, ReadOnlySpan<byte> data, Span<byte> room)
    {
        switch (algorithm)
        {
            case CompressionAlgorithm.Lz4:
                return LZ4Codec.Decode(data, room) == room.Length;
            case CompressionAlgorithm.Zstd:
                try
                {
                    return (_unzstd ??= new Decompressor()).TryUnwrap(data, room, out int length) && length == room.Length;
                }
                catch (ZstdException)
                {
                    return false;
                }

            default:
                return false;
        }
    }

    private static int CompressZstd(int level, ReadOnlySpan<byte> data, Span<byte> room)
    {
        ZstdSharp.Compressor zstd = _zstd ??= new ZstdSharp.Compressor(level);
        if (zstd.Level != level)
        {
            zstd.Level = level;
        }

        return zstd.TryWrap(data, room, out int length) ? length : 0;
    }

    private static bool MayShrink(ReadOnlySpan<byte> data)
    {
        if (data.Length <= 2 * ProbeBytes)
        {
            return true;
        }

        // Not the beginning, where headers are.
        byte[] room = ArrayPool<byte>.Shared.Rent(ProbeBytes);
        try
        {
            Span<byte> smaller = room.AsSpan(0, ProbeBytes - (ProbeBytes / 16));
            return LZ4Codec.Encode(data.Slice(data.Length / 3, ProbeBytes), smaller) > 0
                || LZ4Codec.Encode(data[^ProbeBytes..], smaller) > 0;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(room);
        }
    }

    private static LZ4Level Lz4LevelOf(int level) =>
        level < (int)LZ4Level.L03_HC ? LZ4Level.L00_FAST : (LZ4Level)Math.Min(level, (int)LZ4Level.L12_MAX);
}
