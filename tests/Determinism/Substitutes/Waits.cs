using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Waits for tasks, signals and queues, in virtual time.</summary>
[Replaces(typeof(Task), typeof(Task<>), typeof(TaskAwaiter), typeof(TaskAwaiter<>), typeof(ConfiguredTaskAwaitable.ConfiguredTaskAwaiter),
    typeof(ConfiguredTaskAwaitable<>.ConfiguredTaskAwaiter), typeof(SemaphoreSlim), typeof(ManualResetEventSlim), typeof(WaitHandle),
    typeof(BlockingCollection<>), typeof(Barrier))]
public static class Waits
{
    private static readonly ConditionalWeakTable<Barrier, StrongBox<int>> Arrivals = [];

    /// <summary>For a barrier that is used for one phase.</summary>
    public static void SignalAndWait(Barrier barrier, CancellationToken token)
    {
        StrongBox<int> arrived = Arrivals.GetOrCreateValue(barrier);
        arrived.Value++;
        Until(() => arrived.Value >= barrier.ParticipantCount || token.IsCancellationRequested);
        token.ThrowIfCancellationRequested();
    }

    public static void Wait(Task task) => Wait(task, Timeout.InfiniteTimeSpan);

    public static bool Wait(Task task, TimeSpan timeout) => Until(() => task.IsCompleted, timeout) && task.Wait(0);

    public static bool Wait(Task task, TimeSpan timeout, CancellationToken token) =>
        Until(() => task.IsCompleted || token.IsCancellationRequested, timeout) && task.Wait(0, token);

    public static bool WaitAll(Task[] tasks, TimeSpan timeout) => Wait(Task.WhenAll(tasks), timeout);

    public static IAsyncEnumerable<Task<T>> WhenEach<T>(Task<T>[] tasks) => WhenEach(tasks.AsEnumerable());

    public static IAsyncEnumerable<Task<T>> WhenEach<T>(IEnumerable<Task<T>> tasks)
    {
        // The channel is rewritten too, unlike an async method of this assembly.
        Channel<Task<T>> completed = Channel.CreateUnbounded<Task<T>>();
        Task written = Task.WhenAll(tasks.Select(task => PoolWork.ContinueWith(task, completed.Writer.TryWrite, TaskScheduler.Default)));
        _ = PoolWork.ContinueWith(written, _ => completed.Writer.Complete(), TaskScheduler.Default);
        return completed.Reader.ReadAllAsync();
    }

    public static T Result<T>(Task<T> task) => (task.IsCompleted ? task : Completed(task, static t => t.IsCompleted)).Result;

    public static void GetResult(ref TaskAwaiter task) => Completed(task, static t => t.IsCompleted).GetResult();

    public static T GetResult<T>(ref TaskAwaiter<T> task) => Completed(task, static t => t.IsCompleted).GetResult();

    public static void GetResult(ref ConfiguredTaskAwaitable.ConfiguredTaskAwaiter task) =>
        Completed(task, static t => t.IsCompleted).GetResult();

    public static T GetResult<T>(ref ConfiguredTaskAwaitable<T>.ConfiguredTaskAwaiter task) =>
        Completed(task, static t => t.IsCompleted).GetResult();

    public static void Wait(ManualResetEventSlim signal) => Until(() => signal.IsSet);

    public static bool Wait(ManualResetEventSlim signal, TimeSpan timeout) => Until(() => signal.IsSet, timeout);

    public static bool WaitOne(WaitHandle signal) => Until(() => signal.WaitOne(0));

    public static bool WaitOne(WaitHandle signal, TimeSpan timeout) => Until(() => signal.WaitOne(0), timeout);

    public static void Wait(SemaphoreSlim semaphore) => Wait(WaitAsync(semaphore));

    public static Task WaitAsync(SemaphoreSlim semaphore) => WaitAsync(semaphore, CancellationToken.None);

    public static Task WaitAsync(SemaphoreSlim semaphore, CancellationToken token)
    {
        if (token.IsCancellationRequested || semaphore.CurrentCount > 0)
        {
            return semaphore.WaitAsync(token);
        }

        TaskCompletionSource entered = new();
        bool isEntered = false;
        EventLoop.Current.When(
            () => token.IsCancellationRequested || (isEntered = semaphore.CurrentCount > 0 && semaphore.Wait(0, token)),
            () => _ = isEntered ? entered.TrySetResult() : entered.TrySetCanceled(token));
        return entered.Task;
    }

    public static IEnumerable<T> GetConsumingEnumerable<T>(BlockingCollection<T> queue)
    {
        while (Until(() => queue.Count > 0 || queue.IsCompleted) && !queue.IsCompleted)
        {
            if (queue.TryTake(out T? item))
            {
                yield return item;
            }
        }
    }

    internal static bool Until(Func<bool> condition, TimeSpan? timeout = null) =>
        EventLoop.Current.Threads.Block(condition, timeout ?? Timeout.InfiniteTimeSpan);

    private static T Completed<T>(T task, Func<T, bool> isCompleted)
    {
        Until(() => isCompleted(task));
        return task;
    }
}
