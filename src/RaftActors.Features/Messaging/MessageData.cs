using System.Collections.Immutable;

namespace RaftActors.Features.Messaging;

/// <summary>
/// Writes and reads the data that follows the numbers of a <see cref="ReplicaMessage"/>, in the forms of <see cref="BinaryWriter"/>. A list
/// is a count of 4 bytes and its items.
/// </summary>
internal static class MessageData
{
    public static byte[] Write(Action<BinaryWriter> write)
    {
        using MemoryStream bytes = new();
        using BinaryWriter to = new(bytes);
        write(to);
        return bytes.ToArray();
    }

    public static void WriteList<T>(BinaryWriter to, IReadOnlyCollection<T> items, Action<T> write)
    {
        to.Write(items.Count);
        foreach (T item in items)
        {
            write(item);
        }
    }

    /// <summary>Returns null if the data is damaged.</summary>
    public static ReplicaMessage? Read(ReadOnlyMemory<byte> data, Func<BinaryReader, ReplicaMessage> read)
    {
        using BinaryReader from = new(new MemoryStream(data.ToArray()));
        try
        {
            return read(from);
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>The list grows with what is really there, so a false count allocates nothing.</summary>
    public static ImmutableArray<T> ReadList<T>(BinaryReader from, Func<T> read)
    {
        List<T> items = [];
        for (uint left = from.ReadUInt32(); left > 0; left--)
        {
            items.Add(read());
        }

        return [.. items];
    }
}
