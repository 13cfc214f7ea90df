using System.Text;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// Helpers for the binary formats of requests, outcomes and the lock's queue. Counts are in seven-bit encoding, and texts in UTF-8.
/// </summary>
internal static class Binary
{
    /// <summary>
    /// The encoding of all texts. Like SQLite's parameters, it replaces half a surrogate pair, whereas the default of
    /// <see cref="BinaryWriter"/> would throw.
    /// </summary>
    private static readonly UTF8Encoding Utf8 = new();

    /// <summary>Encodes a value into a new array, with the given function.</summary>
    public static byte[] Write<T>(T value, Action<BinaryWriter, T> write)
    {
        using MemoryStream bytes = new();
        using BinaryWriter to = WriterOf(bytes);
        write(to, value);
        return bytes.ToArray();
    }

    /// <summary>Creates a writer on the stream that uses the lenient <see cref="Utf8"/> encoding.</summary>
    public static BinaryWriter WriterOf(Stream bytes) => new(bytes, Utf8);

    /// <summary>Decodes a value from the bytes, with the given function.</summary>
    public static T Read<T>(byte[] bytes, Func<BinaryReader, T> read)
    {
        using BinaryReader from = new(new MemoryStream(bytes), Utf8);
        return read(from);
    }

    /// <summary>
    /// Reads a count, and then that many items. A count that exceeds the stream's length is a format error, so that damaged bytes cause no
    /// huge allocation.
    /// </summary>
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

    /// <summary>Reads the values of SQLite's <c>changes()</c> and <c>last_insert_rowid()</c>.</summary>
    public static (long Changes, long LastRowid) ReadCounters(this BinaryReader from) =>
        (from.Read7BitEncodedInt64(), from.Read7BitEncodedInt64());

    /// <summary>Writes the values of SQLite's <c>changes()</c> and <c>last_insert_rowid()</c>.</summary>
    public static void Write(this BinaryWriter to, (long Changes, long LastRowid) counters)
    {
        to.Write7BitEncodedInt64(counters.Changes);
        to.Write7BitEncodedInt64(counters.LastRowid);
    }
}
