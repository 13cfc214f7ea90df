using System.Runtime.InteropServices;

namespace RaftActors.Persistence.Store;

/// <summary>Events of one entity whose numbers and offsets are both consecutive.</summary>
/// <param name="First">The number of the first.</param>
/// <param name="Offset">The offset of the first.</param>
/// <param name="Count">At least one.</param>
internal readonly record struct Run(long First, long Offset, long Count)
{
    /// <summary>The runs in one row. Changing it needs a new version of the state machine.</summary>
    public const int MaxInList = 32;

    private const int MaxVarintBytes = 10;

    public long Last => First + (Count - 1);

    public long LastOffset => Offset + (Count - 1);

    /// <summary>For each run three varints: how far its number and its offset are from those of the previous run, and its count.</summary>
    public static byte[] Encode(List<Run> runs) => Encode(CollectionsMarshal.AsSpan(runs));

    /// <inheritdoc cref="Encode(List{Run})"/>
    public static byte[] Encode(ReadOnlySpan<Run> runs)
    {
        Span<byte> bytes = stackalloc byte[runs.Length * 3 * MaxVarintBytes];
        (int length, Run previous) = (0, default);
        foreach (Run run in runs)
        {
            length += Write(bytes[length..], run.First - previous.First);
            length += Write(bytes[length..], run.Offset - previous.Offset);
            length += Write(bytes[length..], run.Count);
            previous = run;
        }

        return bytes[..length].ToArray();
    }

    public static List<Run> Decode(ReadOnlySpan<byte> bytes)
    {
        List<Run> runs = new((bytes.Length / 3) + 1);
        for (Run run = default; !bytes.IsEmpty;)
        {
            runs.Add(run = new Run(run.First + Read(ref bytes), run.Offset + Read(ref bytes), Read(ref bytes)));
        }

        return runs;
    }

    /// <summary>The part within these numbers; null if there is none.</summary>
    public Run? Within(long after, long upTo) =>
        after < Math.Min(Last, upTo) && First <= upTo && Math.Max(First, after + 1) is var first
            ? new Run(first, Offset + (first - First), Math.Min(Last, upTo) - first + 1)
            : null;

    private static int Write(Span<byte> to, long number)
    {
        int length = 0;
        for (; number >= 0x80; number >>= 7)
        {
            to[length++] = (byte)(number | 0x80);
        }

        to[length] = (byte)number;
        return length + 1;
    }

    private static long Read(ref ReadOnlySpan<byte> from)
    {
        long number = 0;
        for (int at = 0; ; at++)
        {
            number |= (from[at] & 0x7FL) << (7 * at);
            if (from[at] < 0x80)
            {
                from = from[(at + 1)..];
                return number;
            }
        }
    }
}
