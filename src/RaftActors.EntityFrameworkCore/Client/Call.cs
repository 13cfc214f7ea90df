using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// How one call of the application waits. ADO.NET has each method in a blocking and an asynchronous form, and both run the same code: in
/// the first, every await finds its task completed. Neither form needs a free thread of the pool, which blocking callers may have
/// exhausted, provided that every wait goes through this type.
/// </summary>
/// <param name="IsAsync">False if it blocks its thread.</param>
/// <param name="Limit">How long it may wait in all.</param>
/// <param name="Token">Ends its waits.</param>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal readonly record struct Call(bool IsAsync, TimeSpan Limit, CancellationToken Token)
{
    public const int DefaultSeconds = 30;

    /// <summary>The most that a request can carry: over three weeks.</summary>
    public static readonly TimeSpan Unlimited = PendingRead.Limit(Timeout.InfiniteTimeSpan);

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);
    private static readonly Task Never = new TaskCompletionSource().Task;

    private readonly long _start = Stopwatch.GetTimestamp();

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_start);

    public bool IsOver => Elapsed >= Limit;

    /// <summary>Always positive.</summary>
    public TimeSpan Left => Limit - Elapsed is var left && left > Moment ? left : Moment;

    /// <param name="isAsync">False if it blocks its thread.</param>
    /// <param name="seconds">A command's timeout: null for the default, and 0 for none.</param>
    /// <param name="token">Ends its waits.</param>
    public static Call Begin(bool isAsync, int? seconds, CancellationToken token = default) =>
        new(isAsync, seconds is 0 or > int.MaxValue / 1000 ? Unlimited : TimeSpan.FromSeconds(seconds ?? DefaultSeconds), token);

    /// <summary>The result of a blocking call.</summary>
    public static T ResultOf<T>(ValueTask<T> call) => call.IsCompleted ? call.Result : call.AsTask().GetAwaiter().GetResult();

    /// <summary>The same call with a time of its own.</summary>
    public Call Restart(TimeSpan limit) => new(IsAsync, limit < Unlimited ? limit : Unlimited, Token);

    /// <summary>Waits for a task that ends by itself, unless the given token is cancelled first.</summary>
    public async ValueTask<T> AwaitAsync<T>(Task<T> task, CancellationToken token)
    {
        await WaitAsync(task, Timeout.InfiniteTimeSpan, token).ConfigureAwait(false);
        return await task.ConfigureAwait(false);
    }

    /// <summary>Runs work that blocks. An asynchronous call gives it a thread of its own.</summary>
    public ValueTask<T> RunBlockingAsync<T>(Func<T> work) =>
        IsAsync ? AwaitAsync(OwnThread.Run(work), CancellationToken.None) : new(work());

    /// <summary>True if the task has completed within that time, in whatever way.</summary>
    public ValueTask<bool> WaitAsync(Task task, TimeSpan limit) => WaitAsync(task, limit, Token);

    public ValueTask<bool> PauseAsync(TimeSpan time) => WaitAsync(Never, time, Token);

    /// <summary>An asynchronous call continues behind the work that is waiting for a thread. A blocking one goes on at once.</summary>
    public Task YieldAsync() =>
        IsAsync ? WorkScheduler.WaitAsync(Task.CompletedTask, Timeout.InfiniteTimeSpan, CancellationToken.None) : Task.CompletedTask;

    private static void Block(Task task, TimeSpan limit, CancellationToken token)
    {
        try
        {
            task.Wait(limit, token);
        }
        catch (AggregateException)
        {
            // The caller finds it in the task.
        }
    }

    private async ValueTask<bool> WaitAsync(Task task, TimeSpan limit, CancellationToken token)
    {
        if (!task.IsCompleted && IsAsync)
        {
            await WorkScheduler.WaitAsync(task, limit, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else if (!task.IsCompleted)
        {
            Block(task, limit, token);
        }

        token.ThrowIfCancellationRequested();
        return task.IsCompleted;
    }
}
