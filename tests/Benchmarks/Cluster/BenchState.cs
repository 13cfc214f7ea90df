using System.Buffers.Binary;

namespace RaftActors.Bench;

/// <summary>A state of any size that nobody holds: pieces of noise, each with its number, in one buffer.</summary>
internal static class BenchState
{
    public const int PieceBytes = 256 * 1024;

    /// <summary>The pieces in order. Each is there until the next is asked for.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Pieces(long bytes)
    {
        if (bytes == 0)
        {
            yield break;
        }

        byte[] piece = new byte[PieceBytes];
        new Random(1).NextBytes(piece);
        for (long at = 0; at < bytes; at += PieceBytes)
        {
            BinaryPrimitives.WriteInt64LittleEndian(piece, at);
            yield return piece.AsMemory(0, (int)Math.Min(PieceBytes, bytes - at));
        }
    }
}
