using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The format of a commit that is too large for one log entry: its encoded steps, cut into parts at any position.</summary>
/// <remarks>
/// The bytes are groups of steps in the <see cref="WriteFormat"/>, and then an empty group. Each group has its own table of texts, so a
/// member needs only one of them in memory.
/// </remarks>
internal static class PartFormat
{
    /// <summary>The size limit of one write that is sent in parts: 512 MiB.</summary>
    public const int MaxBytes = 512 << 20;

    /// <summary>
    /// The size at which a group of steps ends: with the step that brings its texts and values to about this many bytes. A member decodes
    /// one group at a time.
    /// </summary>
    private const int GroupBytes = 1 << 20;

    /// <summary>Encodes the steps, and cuts the bytes into parts of the given size. Only the last part may be shorter.</summary>
    /// <exception cref="ProposalFailedException">The encoded steps exceed <see cref="MaxBytes"/>.</exception>
    public static List<byte[]> Split(Step[] steps, int partBytes)
    {
        List<byte[]> parts = [];
        int used = partBytes;
        using SinkStream sink = new(Append);
        using BinaryWriter to = Binary.WriterOf(sink);
        foreach (Step[] group in GroupsOf(steps).Append([]))
        {
            WriteFormat.WriteSteps(to, group);
            if (sink.Length > MaxBytes)
            {
                throw Failures.TooLarge(sink.Length, MaxBytes);
            }
        }

        parts[^1] = parts[^1][..used];
        return parts;

        void Append(ReadOnlySpan<byte> bytes)
        {
            while (!bytes.IsEmpty)
            {
                if (used == partBytes)
                {
                    parts.Add(new byte[partBytes]);
                    used = 0;
                }

                int length = Math.Min(bytes.Length, partBytes - used);
                bytes[..length].CopyTo(parts[^1].AsSpan(used));
                bytes = bytes[length..];
                used += length;
            }
        }
    }

    /// <summary>
    /// Decodes the steps from the parts that <see cref="Split"/> has made. It is lazy, and reads each part only when its steps are needed.
    /// </summary>
    public static IEnumerable<Step> Join(IEnumerable<byte[]> parts)
    {
        using IEnumerator<byte[]> source = parts.GetEnumerator();
        using BinaryReader from = new(new PartStream(source));
        while (WriteFormat.ReadSteps(from) is [_, ..] group)
        {
            foreach (Step step in group)
            {
                yield return step;
            }
        }
    }

    /// <summary>Divides the steps into consecutive groups of about <see cref="GroupBytes"/> each.</summary>
    private static IEnumerable<Step[]> GroupsOf(Step[] steps)
    {
        int start = 0;
        long bytes = 0;
        for (int end = 1; end <= steps.Length; end++)
        {
            bytes += steps[end - 1].Sql.Length + steps[end - 1].Values.Sum(SizeOf);
            if (bytes >= GroupBytes || end == steps.Length)
            {
                yield return steps[start..end];
                start = end;
                bytes = 0;
            }
        }
    }

    /// <summary>Estimates the encoded size of a parameter's value, in bytes.</summary>
    private static long SizeOf(object? value) => value switch
    {
        string text => text.Length,
        byte[] blob => blob.Length,
        _ => sizeof(long),
    };
}
