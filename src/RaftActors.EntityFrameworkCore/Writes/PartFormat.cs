using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The steps of a commit that is too large for one entry, as bytes that are cut into parts at any position.</summary>
/// <remarks>
/// The bytes are groups of steps in the <see cref="WriteFormat"/>, and then an empty group. Each group has its own table of texts, so a
/// member needs only one of them in memory.
/// </remarks>
internal static class PartFormat
{
    /// <summary>The size of the largest write.</summary>
    public const int MaxBytes = 512 << 20;

    // A group ends with the step that brings its texts and values to about this size.
    private const int GroupBytes = 1 << 20;

    /// <exception cref="ProposalFailedException">They exceed <see cref="MaxBytes"/>.</exception>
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

    /// <summary>Reads each part only when its steps are needed.</summary>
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

    private static long SizeOf(object? value) => value switch
    {
        string text => text.Length,
        byte[] blob => blob.Length,
        _ => sizeof(long),
    };
}
