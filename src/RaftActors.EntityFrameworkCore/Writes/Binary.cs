using System.Text;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>What the formats of this folder share. Counts are in seven-bit encoding, and texts in UTF-8.</summary>
internal static class Binary
{
    // Like SQLite's parameters, this encoding replaces half a surrogate pair, whereas the writer's default would throw.
    private static readonly UTF8Encoding Utf8 = new();

    public static byte[] Write<T>(T value, Action<BinaryWriter, T> write)
    {
        using MemoryStream bytes = new();
        using BinaryWriter to = WriterOf(bytes);
        write(to, value);
        return bytes.ToArray();
    }

    public static BinaryWriter WriterOf(Stream bytes) => new(bytes, Utf8);

    public static T Read<T>(byte[] bytes, Func<BinaryReader, T> read)
    {
        using BinaryReader from = new(new MemoryStream(bytes), Utf8);
        return read(from);
    }

    public static T[] ReadMany<T>(this BinaryReader from, Func<BinaryReader, T> read)
    {
        int count = from.Read7BitEncodedInt();
        T[] items = (uint)count <= from.BaseStream.Length ? new T[count] : throw new FormatException();
        for (int i = 0; i < count; i++)
        {
            items[i] = read(from);
        }

        return items;
    }

    public static (long Changes, long LastRowid) ReadCounters(this BinaryReader from) =>
        (from.Read7BitEncodedInt64(), from.Read7BitEncodedInt64());

    public static void Write(this BinaryWriter to, (long Changes, long LastRowid) counters)
    {
        to.Write7BitEncodedInt64(counters.Changes);
        to.Write7BitEncodedInt64(counters.LastRowid);
    }
}
