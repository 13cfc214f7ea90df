using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace RaftActors.Bench;

/// <summary>
/// <c>raftactors bench --state</c>: a snapshot of that size is taken by the leader, sent to a member that was away for too long, and
/// loaded by it when it starts again, while clients write.
/// </summary>
internal sealed class StateRuns
{
    private const int Clients = 16;
    private const int EntryBytes = 128;
    private const int Reserved = 100;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    private readonly BenchOptions _options;
    private readonly string _system;
    private readonly BenchMember _leader;
    private readonly BenchMember _follower;
    private readonly Func<StateResult, Task> _done;

    private StateRuns(BenchOptions options, string system, BenchMember leader, BenchMember follower, Func<StateResult, Task> done)
    {
        _options = options;
        _system = system;
        _leader = leader;
        _follower = follower;
        _done = done;
    }

    public static async Task RunAsync(
        BenchOptions options, BenchJournal journal, Func<StateResult, Task> done, CancellationToken cancellation)
    {
        string system = BenchRuns.SystemOf(options, journal);
        string size = string.Create(CultureInfo.InvariantCulture, $"{options.StateBytes / 1e6:F0} MB");
        await Console.Error.WriteLineAsync($"{system}: snapshots of {size}").ConfigureAwait(false);
        string reserved = string.Create(CultureInfo.InvariantCulture, $"snapshot-reserved-entries={Reserved}");
        BenchOptions three = options with
        {
            Snapshots = false,
            Streams = 1,
            InProcess = false,
            Settings = [reserved, "snapshot-timeout=10m", .. options.Settings],
        };
        BenchCluster cluster = await BenchCluster.StartAsync(three, journal, cancellation).ConfigureAwait(false);
        await using (cluster.ConfigureAwait(false))
        {
            BenchMember leader = await cluster.LeaderAsync(cluster.Members, cancellation).ConfigureAwait(false);
            BenchMember follower = cluster.Members.First(m => m != leader);
            await new StateRuns(options, system, leader, follower, done).RunAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task RunAsync(CancellationToken cancellation)
    {
        if (_options.WarmUpSeconds > 0)
        {
            Task pause = Task.Delay(TimeSpan.FromSeconds(_options.WarmUpSeconds), cancellation);
            await MeasureAsync("clients alone", withFollower: false, pause, cancellation).ConfigureAwait(false);
        }

        await _follower.EndAsync(cancellation).ConfigureAwait(false);
        string missed = string.Create(CultureInfo.InvariantCulture, $"load {Clients} 60 {EntryBytes} {Reserved * 10}");
        await _leader.AskAsync(missed, cancellation).ConfigureAwait(false);
        await MeasureAsync("taken", withFollower: false, TakeAsync(cancellation), cancellation).ConfigureAwait(false);
        await MeasureAsync("sent and loaded", withFollower: true, StartAsync(cancellation), cancellation).ConfigureAwait(false);
        await _follower.EndAsync(cancellation).ConfigureAwait(false);
        await MeasureAsync("loaded at a start", withFollower: true, StartAsync(cancellation), cancellation).ConfigureAwait(false);
    }

    private async Task TakeAsync(CancellationToken cancellation)
    {
        string answer = await _leader.AskAsync("snapshot", cancellation).ConfigureAwait(false);
        if (answer != "ok")
        {
            throw new BenchException($"The leader answered '{answer}' when asked for a snapshot.");
        }
    }

    private async Task StartAsync(CancellationToken cancellation)
    {
        long index = BenchCluster.CommitOf(await _leader.AskAsync("state", cancellation).ConfigureAwait(false));
        await _follower.StartAsync(cancellation).ConfigureAwait(false);
        await BenchCluster.AppliedAsync(_follower, index, Patience, cancellation).ConfigureAwait(false);
    }

    /// <summary>Lets clients write for as long as something goes on.</summary>
    private async Task MeasureAsync(string what, bool withFollower, Task action, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        long before = UsageSample.Parse(await _leader.AskAsync("usage", cancellation).ConfigureAwait(false)).MemoryBytes;
        await PeakAsync(_leader, cancellation).ConfigureAwait(false);
        TimeSpan took = default;
        Task timed = action.ContinueWith(
            _ => took = Stopwatch.GetElapsedTime(start),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        long entries = 0;
        long errors = 0;
        double writing = 0;
        double p99 = 0;
        while (!timed.IsCompleted)
        {
            using JsonDocument load = JsonDocument.Parse(await _leader.AskAsync(
                string.Create(CultureInfo.InvariantCulture, $"load {Clients} 0.5 {EntryBytes} 0"), cancellation).ConfigureAwait(false));
            entries += load.RootElement.GetProperty("ops").GetInt64();
            errors += load.RootElement.GetProperty("errors").GetInt64();
            writing += load.RootElement.GetProperty("secs").GetDouble();
            p99 = Math.Max(p99, load.RootElement.GetProperty("p99_ms").GetDouble());
        }

        await action.ConfigureAwait(false);
        long peak = await PeakAsync(_leader, cancellation).ConfigureAwait(false);
        await _done(new StateResult(_system, what, _options.StateBytes, took.TotalSeconds)
        {
            EntriesPerSecond = entries / Math.Max(writing, double.Epsilon),
            Errors = errors,
            WorstP99Ms = p99,
            LeaderPeakBytes = peak,
            LeaderGrownBytes = Math.Max(0, peak - before),
            FollowerPeakBytes = withFollower ? await PeakAsync(_follower, cancellation).ConfigureAwait(false) : 0,
        }).ConfigureAwait(false);
    }

    private static async Task<long> PeakAsync(BenchMember member, CancellationToken cancellation) =>
        long.Parse(await member.AskAsync("peak", cancellation).ConfigureAwait(false), CultureInfo.InvariantCulture);
}
