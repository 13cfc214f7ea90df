using System.Globalization;

namespace RaftActors.Bench;

/// <summary>
/// <c>raftactors bench --objects</c>: the processor time of a write as bytes, of the serialization that an object of that size needs, of a
/// write whose application serializes by hand, and of a write as an object, in turns.
/// </summary>
internal sealed class ObjectRuns
{
    /// <summary>About a second of it.</summary>
    private const long Serialized = 60_000;

    private readonly BenchOptions _options;
    private readonly BenchJournal _journal;
    private readonly Dictionary<BenchPayload, BenchCluster> _clusters;
    private readonly CancellationToken _cancellation;

    private ObjectRuns(
        BenchOptions options, BenchJournal journal, Dictionary<BenchPayload, BenchCluster> clusters, CancellationToken cancellation)
    {
        _options = options;
        _journal = journal;
        _clusters = clusters;
        _cancellation = cancellation;
    }

    /// <summary>One result for each number of clients: medians of the runs.</summary>
    public static async Task RunAsync(BenchOptions options, BenchJournal journal, Func<ObjectResult, Task> done, CancellationToken cancellation)
    {
        Dictionary<BenchPayload, BenchCluster> clusters = [];
        try
        {
            foreach (BenchPayload payload in Enum.GetValues<BenchPayload>())
            {
                clusters[payload] = await BenchCluster.StartAsync(options with { Payload = payload }, journal, cancellation)
                    .ConfigureAwait(false);
            }

            ObjectRuns runs = new(options, journal, clusters, cancellation);
            foreach (int clients in options.Clients)
            {
                await done(await runs.RunAsync(clients).ConfigureAwait(false)).ConfigureAwait(false);
            }
        }
        finally
        {
            foreach (BenchCluster cluster in clusters.Values)
            {
                await cluster.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task<ObjectResult> RunAsync(int clients)
    {
        if (_options.WarmUpSeconds > 0)
        {
            await OnceAsync(clients, _options.WarmUpSeconds).ConfigureAwait(false);
        }

        List<ObjectTimes> runs = [];
        for (int run = 1; run <= _options.Runs; run++)
        {
            runs.Add(await OnceAsync(clients, _options.Seconds).ConfigureAwait(false));
            await Console.Error.WriteLineAsync($"  {clients} clients, run {run} of {_options.Runs}: {runs[^1]}").ConfigureAwait(false);
        }

        return new ObjectResult(
            BenchRuns.SystemOf(_options, _journal),
            $"{clients} clients, {_options.Sizes[0]} B, {(_options.OwnSerializer ? "a serializer of its own" : "the defaults")}",
            new ObjectTimes(
                FailoverResult.MedianOf(runs.Select(r => r.Bytes)),
                FailoverResult.MedianOf(runs.Select(r => r.Serialization)),
                FailoverResult.MedianOf(runs.Select(r => r.ByHand)),
                FailoverResult.MedianOf(runs.Select(r => r.Objects))));
    }

    private async Task<ObjectTimes> OnceAsync(int clients, double seconds) => new(
        await LoadAsync(BenchPayload.Bytes, clients, seconds).ConfigureAwait(false),
        await SerializeAsync().ConfigureAwait(false),
        await LoadAsync(BenchPayload.Serialized, clients, seconds).ConfigureAwait(false),
        await LoadAsync(BenchPayload.Objects, clients, seconds).ConfigureAwait(false));

    private async Task<double> LoadAsync(BenchPayload payload, int clients, double seconds)
    {
        BenchResult result = await BenchRuns.RunAsync(_clusters[payload], _options, clients, _options.Sizes[0], seconds, _journal, _cancellation)
            .ConfigureAwait(false);
        return result.Errors == 0 ? result.CpuMicrosecondsPerEntry : throw new BenchException($"{result.Errors} writes failed.");
    }

    private async Task<double> SerializeAsync()
    {
        BenchMember[] member = [_clusters[BenchPayload.Objects].Members[0]];
        UsageSample[] before = await BenchRuns.UsageAsync(member, _cancellation).ConfigureAwait(false);
        await member[0].AskAsync($"serialize {_options.Sizes[0]} {Serialized}", _cancellation).ConfigureAwait(false);
        UsageSample[] after = await BenchRuns.UsageAsync(member, _cancellation).ConfigureAwait(false);
        return (after[0].CpuSeconds - before[0].CpuSeconds) * 1e6 / Serialized;
    }
}

/// <summary>Processor time of all nodes for one write, in microseconds.</summary>
/// <param name="Bytes">The same bytes again and again.</param>
/// <param name="Serialization">To write and read command and result, with nothing around it.</param>
/// <param name="ByHand">Bytes that the application makes of objects itself.</param>
/// <param name="Objects">A typed stream.</param>
internal sealed record ObjectTimes(double Bytes, double Serialization, double ByHand, double Objects)
{
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"bytes {Bytes:F1} us, serialization {Serialization:F1} us, both by hand {ByHand:F1} us, objects {Objects:F1} us");
}

/// <summary>The medians of all runs.</summary>
internal sealed record ObjectResult(string System, string Load, ObjectTimes Times)
{
    public string ToJson()
    {
        string times = string.Create(
            CultureInfo.InvariantCulture,
            $"\"bytes_us\":{Times.Bytes:F2},\"serialization_us\":{Times.Serialization:F2},\"by_hand_us\":{Times.ByHand:F2},\"objects_us\":{Times.Objects:F2}");
        string ratios = string.Create(
            CultureInfo.InvariantCulture,
            $"\"to_by_hand\":{Times.Objects / Times.ByHand:F3},\"to_sum\":{Times.Objects / (Times.Bytes + Times.Serialization):F3}");
        return $"{{\"system\":\"{System}\",\"load\":\"{Load}\",{times},{ratios},\"errors\":0}}";
    }
}
