using System.Buffers.Binary;
using System.Text;

namespace RaftActors.Features.Tables;

/// <summary>The first byte of each key in an <see cref="IRecordStore"/>. The numbers are stored, so they never change.</summary>
/// <remarks>
/// Numbers in keys are never negative, and have 8 bytes, big-endian, so that they sort. Values follow the <see cref="TableFormat"/>, and
/// are extend-only: a reader ignores bytes after those that it knows. The version in the position record stands for all records.
/// </remarks>
internal static class RecordKeys
{
    public const byte Position = 0;
    public const byte Rules = 1;

    /// <summary>The <see cref="SummaryRecord"/>s. Most batches change them, so they are next to the position, and share its page.</summary>
    public const byte Summaries = 2;
    public const byte Sessions = 3;
    public const byte Readers = 4;
    public const byte Ineffective = 5;
    public const byte TimersByDue = 6;
    public const byte TimersByKey = 7;
    public const byte KeysByAge = 8;
    public const byte KeysByName = 9;
    public const byte Events = 10;
    public const byte EarlyEvents = 11;

    /// <summary>The queue for the write lock of a <c>RaftDatabase</c>.</summary>
    public const byte WriteQueue = 12;

    /// <summary>The <c>user_version</c> and <c>application_id</c> of a <c>RaftDatabase</c>. Their values are integers.</summary>
    public const byte HeaderFields = 13;

    /// <summary>The parts of its large commit that have arrived, by their index.</summary>
    public const byte WriteParts = 14;

    public static byte[] Of(byte kind, params ReadOnlySpan<long> numbers)
    {
        byte[] key = new byte[1 + (numbers.Length * sizeof(long))];
        key[0] = kind;
        for (int i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(1 + (i * sizeof(long))), numbers[i]);
        }

        return key;
    }

    public static byte[] Of(byte kind, string name)
    {
        byte[] key = new byte[1 + Encoding.UTF8.GetByteCount(name)];
        key[0] = kind;
        Encoding.UTF8.GetBytes(name, key.AsSpan(1));
        return key;
    }

    public static long NumberIn(byte[] key, int position) => BinaryPrimitives.ReadInt64BigEndian(key.AsSpan(1 + (position * sizeof(long))));

    /// <summary>The lowest key that is higher than this one.</summary>
    public static byte[] After(byte[] key) => [.. key, 0];
}
