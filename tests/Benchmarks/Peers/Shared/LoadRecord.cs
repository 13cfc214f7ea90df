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

    public TimeSpan Elapsed => _clock.Elapsed;

    public void Succeeded(TimeSpan begin) =>
        Interlocked.Increment(ref _buckets[(int)(Math.Log(1 + (Elapsed - begin).TotalNanoseconds) * BucketsPerE)]);

    public void Failed(Exception error)
    {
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
            errors = _errors,
            allocated_bytes = GC.GetTotalAllocatedBytes() - _allocated,
        });
    }

    private double Milliseconds(double rank)
    {
        long seen = 0;
        int bucket = Array.FindIndex(_buckets, count => (seen += count) >= rank);
        return Math.Round(Math.Exp((bucket + 0.5) / BucketsPerE) / 1e6, 4);
    }
}
