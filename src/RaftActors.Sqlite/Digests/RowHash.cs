using System.Buffers.Binary;
using static RaftActors.Hashing.SplitMix64;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Digests;

/// <summary>The hash of a row's values. Sums of it are stored and compared between members, so it must never change.</summary>
internal static class RowHash
{
    public static ulong Add(ulong hash, ReadOnlySpan<byte> bytes)
    {
        hash = Mix(hash ^ (ulong)bytes.Length);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            hash = Mix(hash ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        }

        ulong rest = 0;
        foreach (byte b in bytes)
        {
            rest = (rest << 8) | b;
        }

        return Mix(hash ^ rest);
    }

    /// <summary>NULL adds nothing, so that a new column without a default leaves the hashes of all rows as they are.</summary>
    public static ulong Add(ulong hash, int column, nint value)
    {
        int type = sqlite3_value_type(value);
        switch (type)
        {
            case Integer:
                return Mix(Tag(hash, column, Integer) ^ (ulong)sqlite3_value_int64(value));
            case Float:
                // SQLite stores a whole number of a REAL column as an integer, and shows it to the hook in either form.
                double number = sqlite3_value_double(value);
                return double.IsInteger(number) && Math.Abs(number) < long.MaxValue
                    ? Mix(Tag(hash, column, Integer) ^ (ulong)(long)number)
                    : Mix(Tag(hash, column, Float) ^ BitConverter.DoubleToUInt64Bits(number));
            case Text or Blob:
                return Add(Tag(hash, column, type), BytesOf(value));
            default:
                return hash;
        }
    }

    private static ulong Tag(ulong hash, int column, int type) => Mix(hash ^ (uint)((column << 3) | type));
}
