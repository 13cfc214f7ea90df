using System.Diagnostics;
using System.Globalization;

namespace RaftActors.Node.Migration;

/// <summary>A line on standard error every two seconds, as <c>backup</c> prints them.</summary>
internal sealed class MigrationProgress : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly Timer _timer;
    private volatile Step _step = new("connecting", 0);

    public MigrationProgress() => _timer = new Timer(_ => Console.Error.WriteLine(Describe(_step)), null, Interval, Interval);

    /// <param name="activity">Such as "copying events".</param>
    /// <param name="lastOffset">Where it ends, if it goes by offsets.</param>
    public void Begin(string activity, long lastOffset = 0) => _step = new Step(activity, lastOffset);

    public void Advance(int count, long offset = 0)
    {
        Step step = _step;
        Interlocked.Add(ref step.Count, count);
        Volatile.Write(ref step.Offset, offset);
    }

    public void Dispose() => _timer.Dispose();

    private string Describe(Step step)
    {
        CultureInfo plain = CultureInfo.InvariantCulture;
        (long count, long offset) = (Volatile.Read(ref step.Count), Volatile.Read(ref step.Offset));
        return string.Create(plain, $"[{Stopwatch.GetElapsedTime(_started).TotalSeconds:0} s] {step.Activity}")
            + (count > 0 ? string.Create(plain, $": {count:N0}") : "")
            + (offset > 0 ? string.Create(plain, $", at offset {offset:N0} of {step.LastOffset:N0}") : "");
    }

    private sealed record Step(string Activity, long LastOffset)
    {
        public long Count;
        public long Offset;
    }
}
