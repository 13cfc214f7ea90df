using System.Collections.Concurrent;
using System.Diagnostics;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Failover;

/// <summary>
/// Three writers on one node that never retry. They count in the node's own bits of the counter, so the open writes of a failed node
/// cannot hide a duplicate on another.
/// </summary>
internal sealed class PacedWriters
{
    private const int Bits = 20;

    // A quarter of their pace, and eight times what they reach when each write waits for a slow sync.
    private const int FullRate = 30;

    private readonly ConcurrentQueue<(long At, WebReply? Reply)> _answers = new();
    private readonly int _node;
    private readonly Task _running;
    private volatile bool _isStopping;

    public PacedWriters(CounterNodes nodes, int node)
    {
        _node = node;
        _running = Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
        {
            while (!_isStopping)
            {
                WebReply? reply = await nodes.TrySendAsync(node, HttpMethod.Post, $"/add/{1L << Shift}");
                _answers.Enqueue((Stopwatch.GetTimestamp(), reply));
                await Task.Delay(25);
            }
        })));
    }

    private int Shift => Bits * (_node - 1);

    /// <summary>Waits for a second, from now on, in which the writers have their rate.</summary>
    public Task ReachRateAsync(TimeSpan timeout)
    {
        long began = Stopwatch.GetTimestamp();
        return Poll.UntilAsync(
            () => _answers.Count(a => a.At > began && a.Reply?.IsSuccess == true && Stopwatch.GetElapsedTime(a.At).TotalSeconds < 1)
                >= FullRate,
            timeout,
            $"node {_node} takes {FullRate} writes in a second");
    }

    public Task AnsweredAsync(int more)
    {
        int goal = _answers.Count + more;
        return Poll.UntilAsync(() => _answers.Count >= goal);
    }

    /// <summary>Completes when the open requests have ended.</summary>
    public Task StopAsync()
    {
        _isStopping = true;
        return _running;
    }

    /// <summary>Every request has succeeded, and the results are the numbers between these two totals, each once.</summary>
    public void MustHaveCountedOnce(long before, long after)
    {
        Assert.Empty(_answers.Where(a => a.Reply?.IsSuccess != true).Select(a => $"node {_node}: {a.Reply?.ToString() ?? "no answer"}"));
        Assert.Equal(
            Enumerable.Range(CountIn(before) + 1, CountIn(after) - CountIn(before)),
            _answers.Select(a => CountIn(a.Reply!.As<long>())).Order());
    }

    private int CountIn(long total) => (int)(total >> Shift) & ((1 << Bits) - 1);
}
