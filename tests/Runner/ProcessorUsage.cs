using System.Globalization;

namespace RaftActors.Runner;

/// <summary>The processor time of a project's session over time: its test host, and every process that the tests start.</summary>
internal sealed class ProcessorUsage(int session)
{
    private const double TicksPerSecond = 100;

    private readonly List<(DateTimeOffset From, DateTimeOffset To, double Seconds)> _samples = [];

    // No process can join an existing session, so those of others are read only once.
    private readonly HashSet<string> _strangers = [];
    private DateTimeOffset _sampled = DateTimeOffset.UtcNow;

    public static bool IsMeasured => OperatingSystem.IsLinux();

    public double Seconds { get; private set; }

    public void Sample()
    {
        if (!IsMeasured)
        {
            return;
        }

        string[] processes = Directory.GetDirectories("/proc");
        _strangers.IntersectWith(processes);
        double total = Math.Max(Seconds, processes.Except(_strangers).Sum(TicksOf) / TicksPerSecond);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        _samples.Add((_sampled, now, total - Seconds));
        (_sampled, Seconds) = (now, total);
    }

    /// <summary>Tests share their process, so each sample is divided between those that ran during it.</summary>
    public Dictionary<string, double> ByClass(TestResult[] tests)
    {
        Dictionary<string, double> classes = [];
        foreach ((DateTimeOffset from, DateTimeOffset to, double seconds) in _samples)
        {
            long Overlap(TestResult test) =>
                Math.Min(test.End.UtcTicks, to.UtcTicks) - Math.Max((test.End - test.Duration).UtcTicks, from.UtcTicks);

            TestResult[] running = [.. tests.Where(test => Overlap(test) > 0)];

            // While no test ran, the time went to the host's start or to a fixture.
            long all = Math.Max(running.Sum(Overlap), (to - from).Ticks);
            foreach (TestResult test in running)
            {
                classes[test.Class] = classes.GetValueOrDefault(test.Class) + (seconds * Overlap(test) / all);
            }
        }

        return classes;
    }

    private long TicksOf(string process)
    {
        if (!char.IsAsciiDigit(Path.GetFileName(process)[0]))
        {
            return 0;
        }

        try
        {
            // proc_pid_stat(5), counted from the field after the name: the session, then the times of the process and its ended children.
            string stat = File.ReadAllText(Path.Combine(process, "stat"));
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            if (fields[3] == $"{session}" || process == $"/proc/{session}")
            {
                return fields[11..15].Sum(ticks => long.Parse(ticks, CultureInfo.InvariantCulture));
            }

            _strangers.Add(process);
            return 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0; // It has ended, or is another user's.
        }
    }
}
