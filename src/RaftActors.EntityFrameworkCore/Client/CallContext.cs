using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The context of one ADO.NET or EF Core call of the application: whether the call blocks or awaits, its timeout, and its cancellation
/// token. The timeout runs from the creation of the value.
/// </summary>
/// <remarks>
/// ADO.NET has each method in a blocking and an asynchronous form, and both run the same code: in the blocking form, every await finds its
/// task completed. Neither form needs a free thread of the pool, which blocking callers may have exhausted, provided that every wait goes
/// through this type.
/// </remarks>
/// <param name="IsAsync">True if the call awaits; false if it blocks its thread.</param>
/// <param name="Limit">The call's timeout: how long all its waits together may take.</param>
/// <param name="Token">Cancels the call's waits.</param>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal readonly record struct CallContext(bool IsAsync, TimeSpan Limit, CancellationToken Token)
{
    /// <summary>The timeout of a call whose ADO.NET command or DbContext sets none, in seconds.</summary>
    public const int DefaultSeconds = 30;

    /// <summary>
    /// The <see cref="Limit"/> of a call without a timeout. It is the longest timeout that a request can carry: over three weeks.
    /// </summary>
    public static readonly TimeSpan Unlimited = PendingRead.Limit(Timeout.InfiniteTimeSpan);

    /// <summary>The lowest value of <see cref="Remaining"/>, so that a wait or a request never gets a timeout of zero or less.</summary>
    private static readonly TimeSpan MinRemaining = TimeSpan.FromMilliseconds(1);

    /// <summary>A task that never completes. Waiting for it with a timeout is how <see cref="PauseAsync"/> sleeps.</summary>
    private static readonly Task Never = new TaskCompletionSource().Task;

    /// <summary>The <see cref="Stopwatch"/> timestamp from which the timeout runs.</summary>
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    /// <summary>The time since the call began, or since the <see cref="Restart"/> that made this value.</summary>
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_startedAt);

    /// <summary>True once the call has used up its <see cref="Limit"/>.</summary>
    public bool HasTimedOut => Elapsed >= Limit;

    /// <summary>The time until the call times out. It is at least 1 ms even afterwards, so it is always a valid timeout.</summary>
    public TimeSpan Remaining => Limit - Elapsed is var left && left > MinRemaining ? left : MinRemaining;

    /// <summary>Creates the context of a call that begins now.</summary>
    /// <param name="isAsync">True if the call awaits; false if it blocks its thread.</param>
    /// <param name="seconds">
    /// The command timeout as in ADO.NET: null for the default, and 0 for none. A very large one also means none.
    /// </param>
    /// <param name="token">Cancels the call's waits.</param>
    public static CallContext Begin(bool isAsync, int? seconds, CancellationToken token = default)
    {
        bool isUnlimited = seconds is 0 or > int.MaxValue / 1000;
        return new(isAsync, isUnlimited ? Unlimited : TimeSpan.FromSeconds(seconds ?? DefaultSeconds), token);
    }

    /// <summary>
    /// Returns the result of an asynchronous method that was run for a blocking call, or throws its exception. Such a method has normally
    /// completed when it returns; if not, this blocks until it has.
    /// </summary>
    public static T ResultOf<T>(ValueTask<T> call) => call.IsCompleted ? call.Result : call.AsTask().GetAwaiter().GetResult();

    /// <summary>Returns a context with the same mode and token, and with a new timeout that runs from now.</summary>
    public CallContext Restart(TimeSpan limit) => new(IsAsync, limit < Unlimited ? limit : Unlimited, Token);

    /// <summary>
    /// Waits for a task and returns its result. The call's timeout does not apply, so the task must end by itself. Only the given token
    /// cancels the wait, and the call's own does not.
    /// </summary>
    public async ValueTask<T> AwaitAsync<T>(Task<T> task, CancellationToken token)
    {
        await WaitAsync(task, Timeout.InfiniteTimeSpan, token).ConfigureAwait(false);
        return await task.ConfigureAwait(false);
    }

    /// <summary>
    /// Runs work that blocks. A blocking call runs it inline. An asynchronous call runs it on a dedicated thread, so that it occupies no
    /// thread of the pool.
    /// </summary>
    public ValueTask<T> RunBlockingAsync<T>(Func<T> work) =>
        IsAsync ? AwaitAsync(OwnThread.Run(work), CancellationToken.None) : new(work());

    /// <summary>
    /// Waits for a task, unless the call is cancelled. Returns true if the task has completed within the limit, even if it has failed or
    /// was cancelled, and false on a timeout.
    /// </summary>
    public ValueTask<bool> WaitAsync(Task task, TimeSpan limit) => WaitAsync(task, limit, Token);

    /// <summary>Sleeps for the given time, unless the call is cancelled. The result is always false.</summary>
    public ValueTask<bool> PauseAsync(TimeSpan time) => WaitAsync(Never, time, Token);

    /// <summary>
    /// Yields the thread: the continuation of an asynchronous call is queued behind the work that is waiting for a thread. A blocking call
    /// continues at once.
    /// </summary>
    public Task YieldAsync() =>
        IsAsync ? WorkScheduler.WaitAsync(Task.CompletedTask, Timeout.InfiniteTimeSpan, CancellationToken.None) : Task.CompletedTask;

    /// <summary>Blocks the thread until the task has completed, the limit has passed, or the token is cancelled.</summary>
    private static void Block(Task task, TimeSpan limit, CancellationToken token)
    {
        try
        {
            task.Wait(limit, token);
        }
        catch (AggregateException)
        {
            // The task has failed. Only its completion matters here: the caller gets the exception when it awaits the task.
        }
    }

    /// <summary>
    /// Waits for a task by awaiting or by blocking, as the call requires. Returns true if the task has completed within the limit. A
    /// cancelled token makes it throw, and a failed task does not.
    /// </summary>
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
