using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace Demo;

/// <summary>What callers notice when the leader of the README's program is killed. They call the other nodes, and never retry.</summary>
internal sealed class FailoverScene(IDemoView view)
{
    private const int WritersOnEachNode = 3;
    private const int RequestsBefore = 500;
    private const int RequestsAfter = 250;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(25);

    // A failed request has no total.
    private readonly ConcurrentQueue<(long At, long? Total)> _answers = new();
    private volatile bool _isStopping;

    /// <exception cref="DemoException">A request was lost or counted twice.</exception>
    public async Task PlayAsync(string folder, CancellationToken cancellation)
    {
        view.Say("Starting three nodes of the README's program.");
        using WebCounterNodes nodes = new();
        await nodes.StartAsync(folder, cancellation);
        int leader = await nodes.LeaderAsync(cancellation);
        int[] others = [.. WebCounterNodes.Ids.Where(node => node != leader)];
        Task writing = Task.WhenAll(
            others.SelectMany(node => Enumerable.Range(0, WritersOnEachNode).Select(_ => WriteAsync(nodes, node, cancellation))));
        await SucceedAsync(RequestsBefore, cancellation);
        long killed = Stopwatch.GetTimestamp();
        nodes.Kill(leader);
        view.Say($"  kill -9 of node {leader}, the leader, while {WritersOnEachNode} writers call each other node without retries");
        await SucceedAsync(RequestsAfter, cancellation);
        _isStopping = true;
        await writing;

        long[] times = [killed, .. _answers.Where(a => a.Total is not null && a.At > killed).Select(a => a.At).Order()];
        TimeSpan pause = times.Zip(times[1..], Stopwatch.GetElapsedTime).Max();
        int failed = _answers.Count(a => a.Total is null);
        view.Say($"  pause: {pause.TotalMilliseconds:0} ms; failed requests: {failed} of {_answers.Count}");

        long? stored = Parse(await nodes.TrySendAsync(HttpMethod.Get, others[0], "/", cancellation));
        int acknowledged = _answers.Count - failed;
        int different = _answers.Select(a => a.Total).OfType<long>().Distinct().Count();
        view.Say(different == acknowledged && stored >= acknowledged && stored <= _answers.Count
            ? $"  the counter stands at {stored}, and each acknowledged request got a number of its own"
            : throw new DemoException($"{acknowledged} requests got {different} different numbers, and the counter stands at {stored}."));
    }

    private static long? Parse(string? total) => total is null ? null : long.Parse(total, CultureInfo.InvariantCulture);

    private async Task WriteAsync(WebCounterNodes nodes, int node, CancellationToken cancellation)
    {
        while (!_isStopping)
        {
            long? total = Parse(await nodes.TrySendAsync(HttpMethod.Post, node, "/add/1", cancellation));
            _answers.Enqueue((Stopwatch.GetTimestamp(), total));
            await Task.Delay(Pace, cancellation);
        }
    }

    private async Task SucceedAsync(int more, CancellationToken cancellation)
    {
        for (int goal = Successes() + more; Successes() < goal;)
        {
            await Task.Delay(Pace, cancellation);
        }

        int Successes() => _answers.Count(a => a.Total is not null);
    }
}
