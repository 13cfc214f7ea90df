using System.Diagnostics;
using System.Globalization;

namespace RaftActors.Bench;

/// <summary>
/// What many streams cost that nobody uses, and how soon each has a leader: after the start of all nodes, and after kill -9 of one.
/// </summary>
internal static class IdleRuns
{
    private static readonly TimeSpan LeaderPatience = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan SpreadPatience = TimeSpan.FromMinutes(2);

    public static async Task<IdleResult> RunAsync(BenchOptions options, BenchJournal journal, CancellationToken cancellation)
    {
        string system = BenchRuns.SystemOf(options, journal);
        await SayAsync($"{system}: {options.Streams} streams that nobody uses").ConfigureAwait(false);
        long start = Stopwatch.GetTimestamp();
        BenchCluster cluster = await BenchCluster.StartAsync(options, journal, cancellation).ConfigureAwait(false);
        await using (cluster.ConfigureAwait(false))
        {
            await SayAsync(string.Create(CultureInfo.InvariantCulture, $"  all up {Stopwatch.GetElapsedTime(start).TotalSeconds:F1} s after their start")).ConfigureAwait(false);
            double led = await AllLedAsync(cluster.Members, options.Streams, start, cancellation).ConfigureAwait(false);
            await SayAsync(string.Create(CultureInfo.InvariantCulture, $"  all led {led:F1} s after the start of the nodes")).ConfigureAwait(false);
            IdleCost all = await CostAsync(cluster.Members, options, cancellation).ConfigureAwait(false);

            BenchMember victim = cluster.Members[0];
            BenchMember[] survivors = [.. cluster.Members.Skip(1)];
            start = Stopwatch.GetTimestamp();
            victim.Kill();
            double failover = await AllLedAsync(survivors, options.Streams, start, cancellation).ConfigureAwait(false);
            await SayAsync(string.Create(CultureInfo.InvariantCulture, $"  all led {failover:F1} s after kill -9 of a node")).ConfigureAwait(false);
            IdleCost without = await CostAsync(survivors, options, cancellation).ConfigureAwait(false);

            start = Stopwatch.GetTimestamp();
            await victim.StartAsync(cancellation).ConfigureAwait(false);
            double again = Stopwatch.GetElapsedTime(start).TotalSeconds;
            await SayAsync(string.Create(CultureInfo.InvariantCulture, $"  the node is up again after {again:F1} s")).ConfigureAwait(false);
            IdleCost behind = await CostAsync(cluster.Members, options, cancellation).ConfigureAwait(false);
            return new IdleResult(system, options.Streams, options.ElectionTimeout, led, failover, all, without, behind);
        }
    }

    /// <summary>Waits until each stream has a leader among these, and says how long it took.</summary>
    private static async Task<double> AllLedAsync(
        IReadOnlyList<BenchMember> members, int streams, long start, CancellationToken cancellation)
    {
        while (true)
        {
            int led = (await LeadsAsync(members, cancellation).ConfigureAwait(false)).Sum();
            TimeSpan elapsed = Stopwatch.GetElapsedTime(start);
            if (led >= streams)
            {
                return elapsed.TotalSeconds;
            }

            if (elapsed > LeaderPatience)
            {
                throw new BenchException($"Only {led} of {streams} streams have a leader after {LeaderPatience.TotalMinutes} minutes.");
            }

            await Task.Delay(50, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Waits while <c>balance-leaders</c> has work: of ten or more streams a node leads over a tenth more than its share.</summary>
    private static async Task SpreadAsync(IReadOnlyList<BenchMember> members, int streams, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        int share = (streams + members.Count - 1) / members.Count;
        int most = streams < 10 ? streams : share + Math.Max(1, share / 10);
        int[] leads;
        while ((leads = await LeadsAsync(members, cancellation).ConfigureAwait(false)).Max() > most
            && Stopwatch.GetElapsedTime(start) < SpreadPatience)
        {
            await Task.Delay(500, cancellation).ConfigureAwait(false);
        }

        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        await SayAsync(string.Create(CultureInfo.InvariantCulture, $"  {seconds:F0} s later no node leads more than {leads.Max()}"))
            .ConfigureAwait(false);
    }

    private static async Task<int[]> LeadsAsync(IReadOnlyList<BenchMember> members, CancellationToken cancellation) =>
        await Task.WhenAll(members.Select(async m =>
            int.Parse(await m.AskAsync("leads", cancellation).ConfigureAwait(false), CultureInfo.InvariantCulture))).ConfigureAwait(false);

    private static async Task<IdleCost> CostAsync(IReadOnlyList<BenchMember> members, BenchOptions options, CancellationToken cancellation)
    {
        // What the start or the failover has left behind is not the cost of idling.
        await SpreadAsync(members, options.Streams, cancellation).ConfigureAwait(false);
        await Task.Delay(TimeSpan.FromSeconds(options.WarmUpSeconds), cancellation).ConfigureAwait(false);
        string[] heaps = await Task.WhenAll(members.Select(m => m.AskAsync("heap", cancellation))).ConfigureAwait(false);
        double[] before = await CpuAsync(members, cancellation).ConfigureAwait(false);
        long start = Stopwatch.GetTimestamp();
        await Task.Delay(TimeSpan.FromSeconds(options.Seconds), cancellation).ConfigureAwait(false);
        double[] after = await CpuAsync(members, cancellation).ConfigureAwait(false);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        UsageSample[] usage = await BenchRuns.UsageAsync(members, cancellation).ConfigureAwait(false);
        int[] leads = await LeadsAsync(members, cancellation).ConfigureAwait(false);
        IdleCost cost = new(
            after.Zip(before, (a, b) => (a - b) / seconds * 100).Max(),
            heaps.Max(h => long.Parse(h, CultureInfo.InvariantCulture)) / 1024.0 / options.Streams,
            usage.Max(u => u.MemoryBytes) / 1e6,
            leads);
        await SayAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"  idle: {cost.CpuPercent:F1} % of a core on the busiest node, heap {cost.HeapKibPerStream:F0} KiB a stream, {cost.RssMb:F0} MB in all, leaders {string.Join('/', leads)}")).ConfigureAwait(false);
        return cost;
    }

    // Nothing else: the rest of the usage asks each stream for its status, which costs more than seconds of idling.
    private static Task<double[]> CpuAsync(IReadOnlyList<BenchMember> members, CancellationToken cancellation) => Task.WhenAll(
        members.Select(async m => double.Parse(await m.AskAsync("cpu", cancellation).ConfigureAwait(false), CultureInfo.InvariantCulture)));

    private static Task SayAsync(string text) => Console.Error.WriteLineAsync(text);
}
