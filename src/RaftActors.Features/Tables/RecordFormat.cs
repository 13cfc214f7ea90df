using System.Buffers.Binary;

namespace RaftActors.Features.Tables;

/// <summary>Reads and writes the values of an <see cref="IRecordStore"/>. One that cannot be read counts as damage of the store.</summary>
internal static class RecordFormat
{
    private const int FirstPage = 16;
    private const int LargestPage = 256;

    /// <summary>The records of one kind, in order.</summary>
    public static IEnumerable<KeyValuePair<byte[], byte[]>> All(this IRecordStore records, byte kind) =>
        records.Range([kind], [(byte)(kind + 1)]);

    /// <summary>Reads a range in growing pages, as far as it is enumerated.</summary>
    public static IEnumerable<KeyValuePair<byte[], byte[]>> Range(this IRecordStore records, byte[] from, byte[] before)
    {
        for (int limit = FirstPage; ; limit = Math.Min(2 * limit, LargestPage))
        {
            IReadOnlyList<KeyValuePair<byte[], byte[]>> page = records.Scan(from, before, limit);
            foreach (KeyValuePair<byte[], byte[]> record in page)
            {
                yield return record;
            }

            if (page.Count < limit)
            {
                yield break;
            }

            from = RecordKeys.After(page[^1].Key);
        }
    }

    /// <summary>A value that consists of numbers of 8 bytes.</summary>
    public static void PutNumbers(this IRecordStore records, ReadOnlySpan<byte> key, ReadOnlySpan<long> numbers)
    {
        Span<byte> value = stackalloc byte[numbers.Length * sizeof(long)];
        for (int i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(value[(i * sizeof(long))..], numbers[i]);
        }

        records.Put(key, value);
    }

    public static long NumberIn(this IRecordStore records, byte[] value, int position) => value.Length < (position + 1) * sizeof(long)
        ? throw records.Damage("is too short")
        : BinaryPrimitives.ReadInt64LittleEndian(value.AsSpan(position * sizeof(long)));

    public static void Put<T>(this IRecordStore records, ReadOnlySpan<byte> key, T content, Action<BinaryWriter, T> write)
    {
        using MemoryStream value = new();
        using BinaryWriter to = new(value);
        write(to, content);
        records.Put(key, value.GetBuffer().AsSpan(0, (int)value.Length));
    }

    public static T Read<T>(this IRecordStore records, byte[] value, Func<BinaryReader, T> read)
    {
        try
        {
            using BinaryReader from = new(new MemoryStream(value, writable: false));
            return read(from);
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            throw records.Damage("cannot be read", e);
        }
    }

    public static Exception Damage(this IRecordStore records, string trouble, Exception? cause = null) =>
        records.Damaged(new InvalidDataException($"a record of its sessions, timers, idempotency keys or readers {trouble}", cause));
}
