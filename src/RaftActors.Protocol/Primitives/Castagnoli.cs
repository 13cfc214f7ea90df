using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftActors;

/// <summary>
/// Computes CRC-32C (Castagnoli) incrementally, with the processor's instruction where there is one. This file is compiled into every
/// project that needs it, so that the journal needs no reference to the protocol.
/// </summary>
internal static class Castagnoli
{
    /// <summary>The state of a checksum before its first byte.</summary>
    public const uint Start = 0xFFFFFFFF;

    /// <summary>
    /// The length in bytes of each of the three consecutive parts (lanes) of a buffer that <see cref="AppendThreeLanes"/> sums in parallel.
    /// </summary>
    private const int LaneBytes = 1024;

    /// <summary>
    /// The table of <see cref="ShiftByLane"/>: for each of the four bytes of a state and each of its 256 values, what it contributes to the
    /// state after <see cref="LaneBytes"/> zero bytes.
    /// </summary>
    private static readonly uint[] ShiftTable = BuildShiftTable();

    /// <summary>Returns the CRC-32C of the bytes, for a caller that has all of them in one span.</summary>
    public static uint Compute(ReadOnlySpan<byte> bytes) => Finish(Append(Start, bytes));

    /// <summary>
    /// Adds bytes to a running checksum, and returns its new state. Begin with <see cref="Start"/>, and end with <see cref="Finish"/>.
    /// </summary>
    public static uint Append(uint state, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= 3 * LaneBytes)
        {
            state = AppendThreeLanes(state, bytes);
            bytes = bytes[(3 * LaneBytes)..];
        }

        return AppendSequentially(state, bytes);
    }

    /// <summary>Turns the state of a running checksum into the final checksum.</summary>
    public static uint Finish(uint state) => ~state;

    /// <summary>
    /// Adds the first three lanes of the bytes to a running checksum, by summing them in parallel. The CRC instruction takes three cycles,
    /// but one can start in every cycle. The checksum is linear, so the results are combined by shifting each over as many zero bytes as
    /// follow its lane.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static uint AppendThreeLanes(uint state, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<ulong> a = MemoryMarshal.Cast<byte, ulong>(bytes[..LaneBytes]);
        ReadOnlySpan<ulong> b = MemoryMarshal.Cast<byte, ulong>(bytes.Slice(LaneBytes, LaneBytes));
        ReadOnlySpan<ulong> c = MemoryMarshal.Cast<byte, ulong>(bytes.Slice(2 * LaneBytes, LaneBytes));
        uint first = state;
        uint second = 0;
        uint third = 0;
        for (int i = 0; i < a.Length && i < b.Length && i < c.Length; i++)
        {
            first = BitOperations.Crc32C(first, ToLittleEndian(a[i]));
            second = BitOperations.Crc32C(second, ToLittleEndian(b[i]));
            third = BitOperations.Crc32C(third, ToLittleEndian(c[i]));
        }

        return ShiftByLane(ShiftByLane(first) ^ second) ^ third;
    }

    /// <summary>
    /// Returns the state that a checksum would have after <see cref="LaneBytes"/> further zero bytes, by four table lookups.
    /// </summary>
    private static uint ShiftByLane(uint state) =>
        ShiftTable[state & 0xFF]
        ^ ShiftTable[256 + ((state >> 8) & 0xFF)]
        ^ ShiftTable[512 + ((state >> 16) & 0xFF)]
        ^ ShiftTable[768 + (state >> 24)];

    /// <summary>
    /// Computes the <see cref="ShiftTable"/>. It shifts each single bit of a state over a lane of zero bytes, and derives the other entries
    /// by XOR, since the checksum is linear.
    /// </summary>
    private static uint[] BuildShiftTable()
    {
        uint[] table = new uint[1024];
        for (int bit = 0; bit < 32; bit++)
        {
            uint state = 1u << bit;
            for (int i = 0; i < LaneBytes; i += sizeof(ulong))
            {
                state = BitOperations.Crc32C(state, 0ul);
            }

            // Every value with this bit as its highest is the XOR of this bit and a smaller value, whose entry is already there.
            int from = (bit / 8 * 256) + (1 << (bit % 8));
            for (int i = 0; i < 1 << (bit % 8); i++)
            {
                table[from + i] = table[(bit / 8 * 256) + i] ^ state;
            }
        }

        return table;
    }

    /// <summary>Swaps a word's bytes on a big-endian processor, so that the checksum takes them in memory order everywhere.</summary>
    private static ulong ToLittleEndian(ulong word) => BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word);

    /// <summary>
    /// Adds bytes to a running checksum, eight at a time. It is fully optimized from its first call, because a start runs it over the whole
    /// log before tiered compilation has warmed up.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static uint AppendSequentially(uint state, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (ulong word in words)
        {
            state = BitOperations.Crc32C(state, ToLittleEndian(word));
        }

        foreach (byte b in bytes[(words.Length * sizeof(ulong))..])
        {
            state = BitOperations.Crc32C(state, b);
        }

        return state;
    }
}
