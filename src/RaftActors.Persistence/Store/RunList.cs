namespace RaftActors.Persistence.Store;

/// <summary>
/// Runs in their stored form, so that a commit need not encode those of each busy entity again. It is immutable, so that copies of an
/// entity can share it. The default is empty.
/// </summary>
/// <remarks>For each run three varints: how far its number and its offset are from those of the previous run, and its count.</remarks>
internal readonly struct RunList
{
    private const int MaxRunBytes = 3 * 10;

    private readonly byte[]? _bytes;

    private RunList(byte[] bytes, int count, Run last) => (_bytes, Count, Last) = (bytes, count, last);

    public byte[] Bytes => _bytes ?? [];

    public int Count { get; }

    public Run Last { get; }

    public static RunList Of(byte[] bytes) => Decode(bytes) is [.., var last] runs ? new(bytes, runs.Count, last) : default;

    public static byte[] Encode(List<Run> runs)
    {
        Span<byte> bytes = stackalloc byte[runs.Count * MaxRunBytes];
        (int length, Run previous) = (0, default);
        foreach (Run run in runs)
        {
            length += Write(bytes[length..], run, previous);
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

    public RunList Add(Run run)
    {
        Span<byte> added = stackalloc byte[MaxRunBytes];
        return new([.. Bytes, .. added[..Write(added, run, Last)]], Count + 1, run);
    }

    /// <summary>With one more event in the last run.</summary>
    public RunList Extend()
    {
        // The list ends with that run's count, which is replaced.
        Span<byte> count = stackalloc byte[MaxRunBytes];
        int kept = Bytes.Length - Write(count, Last.Count);
        Run longer = Last with { Count = Last.Count + 1 };
        return new([.. Bytes.AsSpan(0, kept), .. count[..Write(count, longer.Count)]], Count, longer);
    }

    private static int Write(Span<byte> to, Run run, Run previous)
    {
        int length = Write(to, run.First - previous.First);
        length += Write(to[length..], run.Offset - previous.Offset);
        return length + Write(to[length..], run.Count);
    }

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
