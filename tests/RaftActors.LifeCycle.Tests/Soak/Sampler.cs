using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Measures the processes and their folders, at most 360 times in a run, and shows the progress.</summary>
internal sealed class Sampler(SoakNodes nodes, Traffic traffic, Stopwatch clock, string path) : IDisposable
{
    private const double MiB = 1 << 20;

    // The default of idempotency-key-retention.
    private static readonly TimeSpan KeyRetention = TimeSpan.FromHours(1);

    private readonly ConcurrentQueue<Sample> _samples = new();
    private readonly StreamWriter _file = new(path) { AutoFlush = true };
    private readonly Dictionary<int, (int Process, TimeSpan Used, TimeSpan At)> _processor = [];
    private readonly List<(TimeSpan Time, long Count)> _keys = [];
    private TimeSpan _now;

    public Sample[] Samples => [.. _samples];

    public async Task RunAsync(TimeSpan duration, CancellationToken done)
    {
        await _file.WriteLineAsync("seconds,node,measure,unit,value");
        using PeriodicTimer timer = new(TimeSpan.FromSeconds(Math.Max(5, duration.TotalSeconds / 360)));
        TimeSpan shown = TimeSpan.Zero;
        while (await timer.WaitForNextTickAsync(done))
        {
            TimeSpan passed = clock.Elapsed - _now;
            _now += passed;
            if (_now > duration + TimeSpan.FromSeconds(1))
            {
                continue;
            }

            nodes.EnsureRunning(SoakNodes.Steady);
            SampleTraffic(passed);
            SampleProcess(Measure.Driver, Environment.ProcessId);
            foreach (int node in nodes.Serving)
            {
                await SampleNodeAsync(node);
            }

            if (_now - shown > TimeSpan.FromSeconds(29))
            {
                shown = _now;
                Console.WriteLine($"{_now:hh\\:mm\\:ss}  {Last(Measure.Rate, Measure.Driver):0} writes a second, "
                    + $"p99 {Last(Measure.P99, Measure.Driver):0} ms; node {SoakNodes.Steady}: {Last(Measure.Memory):0} MiB resident, "
                    + $"{Last(Measure.Log) + Last(Measure.State):0} MiB on disk, {Last(Measure.Descriptors)} descriptors, "
                    + $"{Last(Measure.Threads)} threads");
            }
        }
    }

    public void Dispose() => _file.Dispose();

    private void SampleTraffic(TimeSpan passed)
    {
        (long count, double p99) = traffic.TakeRecent();
        Add(Measure.Driver, Measure.Rate, count / passed.TotalSeconds);
        if (count > 0)
        {
            Add(Measure.Driver, Measure.P99, p99);
        }

        _keys.Add((_now, traffic.Keys));
        Add(Measure.Driver, Measure.Keys, _keys[^1].Count - _keys.FindLast(keys => keys.Time <= _now - KeyRetention).Count);
    }

    private async Task SampleNodeAsync(int node)
    {
        if (await nodes.TryCallAsync(node, HttpMethod.Get, "/heap") is not { } heap)
        {
            return;
        }

        Add(node, Measure.Heap, heap.As<long>() / MiB);
        try
        {
            SampleProcess(node, nodes[node].Id);
            FileSystemInfo[] all = new DirectoryInfo(nodes.DataOf(node)).GetFileSystemInfos("*", SearchOption.AllDirectories);
            string log = Path.Combine(nodes.DataOf(node), "log");
            ILookup<bool, long> sizes = all.OfType<FileInfo>().ToLookup(file => file.DirectoryName == log, file => file.Length);
            Add(node, Measure.Log, sizes[true].Sum() / MiB);
            Add(node, Measure.State, sizes[false].Sum() / MiB);
            Add(node, Measure.Files, all.Length);
        }
        catch (Exception e) when (e is IOException or ArgumentException or InvalidOperationException or UnauthorizedAccessException)
        {
            // A fault has just ended the process, or the node has just deleted a file.
        }
    }

    private void SampleProcess(int node, int id)
    {
        using Process process = Process.GetProcessById(id);
        Add(node, Measure.Memory, process.WorkingSet64 / MiB);
        Add(node, Measure.Threads, process.Threads.Count);
        Add(node, Measure.Descriptors, process.HandleCount);
        TimeSpan used = process.TotalProcessorTime;
        if (_processor.TryGetValue(node, out (int Process, TimeSpan Used, TimeSpan At) before) && before.Process == id)
        {
            Add(node, Measure.Processor, 100 * (used - before.Used) / (_now - before.At));
        }

        _processor[node] = (id, used, _now);
    }

    private void Add(int node, Measure measure, double value)
    {
        _samples.Enqueue(new Sample(_now, node, measure, value));
        _file.WriteLine(FormattableString.Invariant($"{_now.TotalSeconds:0},{node},{measure.Name},{measure.Unit},{value:0.##}"));
    }

    private double Last(Measure measure, int node = SoakNodes.Steady) =>
        _samples.LastOrDefault(sample => sample.Measure == measure && sample.Node == node)?.Value ?? 0;
}
