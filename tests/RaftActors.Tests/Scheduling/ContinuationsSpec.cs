using System.Collections.Concurrent;
using RaftActors.Internal.Scheduling;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Scheduling;

/// <summary>The pool of these tests is a queue, from which only the test takes work.</summary>
[Trait("Tier", "Quick")]
public sealed class ContinuationsSpec
{
    private const int MaxSpares = 8;

    private readonly ConcurrentQueue<IThreadPoolWorkItem> _pool = new();
    private readonly TaskCompletionSource _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<Thread> _continuedOn = new();
    private readonly Continuations _continuations;

    public ContinuationsSpec() => _continuations = new(_pool.Enqueue, MaxSpares, maxIdle: TimeSpan.FromMilliseconds(50));

    [Fact]
    public async Task A_limit_and_a_token_must_end_a_wait_without_the_pool()
    {
        using CancellationTokenSource cancellation = new();
        Task cancelled = _continuations.WaitAsync(_answer.Task, Timeout.InfiniteTimeSpan, cancellation.Token);

        await _continuations.WaitAsync(_answer.Task, TimeSpan.FromMilliseconds(20), default).WaitAsync(Poll.Limit);
        Assert.False(cancelled.IsCompleted);
        await cancellation.CancelAsync();
        await cancelled.WaitAsync(Poll.Limit);
    }

    [Fact]
    public async Task Continuations_that_block_must_get_threads_up_to_the_bound_and_those_must_end()
    {
        using ManualResetEventSlim release = new();
        Task[] calls = [.. Enumerable.Range(0, 2 * MaxSpares).Select(_ => CallAsync(release.Wait))];

        _answer.SetResult();
        await Poll.UntilAsync(() => _continuedOn.Count >= MaxSpares);
        _continuations.Look();
        release.Set();

        await Task.WhenAll(calls).WaitAsync(Poll.Limit);
        Assert.Equal(Enumerable.Repeat("raft-spare", MaxSpares), _continuedOn.Distinct().Select(thread => thread.Name));
        await Poll.UntilAsync(() => _continuedOn.All(thread => !thread.IsAlive));
    }

    [Fact]
    public async Task A_starved_pool_must_get_work_again_only_when_it_has_caught_up()
    {
        _answer.SetResult();
        await CallAsync().WaitAsync(Poll.Limit);
        await CallAsync().WaitAsync(Poll.Limit);
        Assert.Single(_pool).Execute();
        _pool.Clear();

        await CallAsync().WaitAsync(Poll.Limit);

        Assert.Single(_pool);
    }

    private async Task CallAsync(Action? then = null)
    {
        await _continuations.WaitAsync(_answer.Task, Timeout.InfiniteTimeSpan, default).ConfigureAwait(false);
        _continuedOn.Enqueue(Thread.CurrentThread);
        then?.Invoke();
    }
}
