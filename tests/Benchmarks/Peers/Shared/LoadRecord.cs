using System.Diagnostics;
using System.Text.Json;

namespace Peers;

/// <summary>The outcome of one load. Latencies are counted in buckets that are one percent wide. Thread-safe.</summary>
internal sealed class LoadRecord
{
    private const double BucketsPerE = 100;

    private readonly long[] _buckets = new long[4000];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly long _allocated = GC.GetTotalAllocatedBytes();
    private long _errors;
    private long _slowestTicks;

    public TimeSpan Elapsed => _clock.Elapsed;

    public void Succeeded(TimeSpan begin) =>
        Interlocked.Increment(ref _buckets[(int)(Math.Log(1 + Ended(begin).TotalNanoseconds) * BucketsPerE)]);

    public void Failed(TimeSpan begin, Exception error)
    {
        Ended(begin);
        if (Interlocked.Increment(ref _errors) == 1)
        {
            Console.Error.WriteLine(error);
        }
    }

    public string ToJson()
    {
        long ops = _buckets.Sum();
        return JsonSerializer.Serialize(new
        {
            ops,
            secs = Math.Round(Elapsed.TotalSeconds, 3),
            p50_ms = Milliseconds(ops * 0.5),
            p99_ms = Milliseconds(ops * 0.99),
            p999_ms = Milliseconds(ops * 0.999),
            max_ms = TimeSpan.FromTicks(_slowestTicks).TotalMilliseconds,
            errors = _errors,
            allocated_bytes = GC.GetTotalAllocatedBytes() - _allocated,
        });
    }

    private TimeSpan Ended(TimeSpan begin)
    {
        TimeSpan latency = Elapsed - begin;
        while (Volatile.Read(ref _slowestTicks) is var slowest && latency.Ticks > slowest)
        {
            Interlocked.CompareExchange(ref _slowestTicks, latency.Ticks, slowest);
        }

        return latency;
    }

    private double Milliseconds(double rank)
    {
        long seen = 0;
        int bucket = Array.FindIndex(_buckets, count => (seen += count) >= rank);
        return Math.Round(Math.Exp((bucket + 0.5) / BucketsPerE) / 1e6, 4);
    }
}
