using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Threading.Channels;
using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests.Scheduler;

[Trait("Tier", "Quick")]
public sealed class EventLoopSpec
{
    [Fact]
    public void The_seed_decides_the_order_of_tasks_threads_and_timers()
    {
        int[] seeds = [.. TestSeed.Range(1, 50)];

        string[] orders = [.. seeds.Select(seed => Run(seed, RaceAsync))];

        Assert.Equal(orders.Reverse(), seeds.Reverse().Select(seed => Run(seed, RaceAsync)));
        Assert.InRange(orders.Distinct().Count(), seeds.Length / 2, seeds.Length);
    }

    [Fact]
    public void The_seed_decides_random_numbers_and_the_order_of_hashed_collections()
    {
        Assert.Equal(Run(1, DrawAsync), Run(1, DrawAsync));
        Assert.NotEqual(Run(1, DrawAsync), Run(2, DrawAsync));
    }

    [Fact]
    public void Every_kind_of_wait_takes_virtual_time() => Assert.Equal("07:00:00 2030-01-01 07:00:00Z", Run(1, WaitForHoursAsync));

    [Fact]
    public void A_deadlock_is_reported() => AssertFails("Deadlock", DeadlockAsync);

    [Fact]
    public void An_exception_on_the_pool_is_reported() => AssertFails("would have ended the process: on purpose", ThrowOnPoolAsync);

    [Fact]
    public void A_banned_call_is_reported_even_if_its_exception_is_caught() => AssertFails("CreateVersion7() has no", CallBannedAsync);

    [Fact]
    public void Work_from_a_real_thread_is_reported() => AssertFails("that the simulation does not schedule", EscapeAsync);

    private static string Run(int seed, Func<Task<string>> main) => Sandbox.CopyOf(RunInside)(seed, Sandbox.CopyOf(main));

    private static string RunInside(int seed, Func<Task<string>> main) => EventLoop.Run(seed, main);

    private static void AssertFails(string text, Func<Task<string>> main) =>
        Assert.Contains(text, Assert.ThrowsAny<Exception>(() => Run(1, main)).Message);

    private static async Task<string> RaceAsync()
    {
        Channel<string> arrivals = Channel.CreateUnbounded<string>();
        TaskCompletionSource go = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Task.Run(() => Arrive("task"));
        _ = Task.WhenAny(go.Task).ContinueWith(_ => Arrive("continuation"), TaskScheduler.Default);
        _ = ArriveAfterAsync(go.Task, "await");
        _ = ArriveAfterAsync(Task.Delay(5), "delay");
        new Thread(() => Arrive("thread")).Start();
        using Timer timer = new(_ => Arrive("timer"), null, 5, Timeout.Infinite);
        go.SetResult();
        return string.Join(' ', await arrivals.Reader.ReadAllAsync().Take(6).ToListAsync());

        void Arrive(string who) => arrivals.Writer.TryWrite(who);

        async Task ArriveAfterAsync(Task task, string who)
        {
            await task.ConfigureAwait(false);
            Arrive(who);
        }
    }

    private static Task<string> DrawAsync()
    {
        Dictionary<object, int> byIdentity = Enumerable.Range(0, 20).ToDictionary(_ => new object());
        int[] order = [.. new ConcurrentDictionary<object, int>(byIdentity).Values, .. byIdentity.ToImmutableDictionary().Values];
        return Task.FromResult($"{Guid.NewGuid()} {Random.Shared.NextInt64()} {new Random().Next(1000)} {string.Join(' ', order)}");
    }

    private static async Task<string> WaitForHoursAsync()
    {
        (Stopwatch watch, TimeSpan hour, Lock gate) = (Stopwatch.StartNew(), TimeSpan.FromHours(1), new());
        Task.Delay(hour).GetAwaiter().GetResult();
        await Assert.ThrowsAsync<TimeoutException>(() => Task.Delay(Timeout.Infinite).WaitAsync(hour));
        using CancellationTokenSource limit = new();
        using SemaphoreSlim never = new(0);
        limit.CancelAfter(hour);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => never.WaitAsync(limit.Token));
        using PeriodicTimer ticks = new(hour);
        await ticks.WaitForNextTickAsync();
        await Task.WhenAll(Task.Run(SleepInLock), Task.Run(SleepInLock));
        Lazy<bool> slow = new(SleepInLock);
        await Task.WhenAll(Task.Run(() => slow.Value), Task.Run(() => slow.Value));
        return $"{watch.Elapsed} {DateTime.UtcNow:u}";

        bool SleepInLock()
        {
            lock (gate)
            {
                Thread.Sleep(hour);
                return true;
            }
        }
    }

    private static Task<string> DeadlockAsync() => new TaskCompletionSource<string>().Task;

    private static Task<string> ThrowOnPoolAsync()
    {
        ThreadPool.QueueUserWorkItem(_ => throw new InvalidOperationException("on purpose"), null);
        return DeadlockAsync();
    }

    private static Task<string> CallBannedAsync() => Task.FromResult($"{Record.Exception(() => Guid.CreateVersion7())}");

    // A call through reflection is not rewritten.
    private static Task<string> EscapeAsync()
    {
        Action post = () => _ = Task.Run(() => 1);
        Task real = (Task)typeof(Task).GetMethod(nameof(Task.Run), [typeof(Action)])!.Invoke(null, [post])!;
        typeof(SpinWait).GetMethod(nameof(SpinWait.SpinUntil), [typeof(Func<bool>)])!.Invoke(null, [() => real.IsCompleted]);
        return DeadlockAsync();
    }
}
