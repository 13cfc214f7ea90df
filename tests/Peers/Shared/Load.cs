using System.Diagnostics;
using System.Text.Json;

namespace Peers;

/// <summary>Clients that have one write in flight each. Latencies are counted in buckets that are one percent wide.</summary>
internal sealed class Load(Func<Func<ValueTask>> writer, double seconds, long maxOps)
{
    private const double BucketsPerE = 100;

    private readonly long[] _buckets = new long[4000];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private long _left = maxOps == 0 ? long.MaxValue : maxOps;
    private long _errors;

    public async Task<string> RunAsync(int clients)
    {
        long allocated = GC.GetTotalAllocatedBytes();
        await Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(ClientAsync)));
        double secs = Math.Round(_clock.Elapsed.TotalSeconds, 3);
        long ops = _buckets.Sum();
        return JsonSerializer.Serialize(new
        {
            ops,
            secs,
            p50_ms = Milliseconds(ops * 0.5),
            p99_ms = Milliseconds(ops * 0.99),
            errors = _errors,
            allocated_bytes = GC.GetTotalAllocatedBytes() - allocated,
        });
    }

    private async Task ClientAsync()
    {
        Func<ValueTask> write = writer();
        while (_clock.Elapsed is var begin && begin.TotalSeconds < seconds && Interlocked.Decrement(ref _left) >= 0)
        {
            try
            {
                await write();
                Interlocked.Increment(ref _buckets[(int)(Math.Log(1 + (_clock.Elapsed - begin).TotalNanoseconds) * BucketsPerE)]);
            }
            catch (Exception e)
            {
                if (Interlocked.Increment(ref _errors) == 1)
                {
                    Console.Error.WriteLine(e);
                }

                await Task.Delay(10);
            }
        }
    }

    private double Milliseconds(double rank)
    {
        long seen = 0;
        int bucket = Array.FindIndex(_buckets, count => (seen += count) >= rank);
        return Math.Round(Math.Exp((bucket + 0.5) / BucketsPerE) / 1e6, 4);
    }
}
