namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>A mutex that admits its callers in the order of their arrival, whether they block or await.</summary>
internal sealed class FifoGate
{
    /// <summary>Completes when the latest caller has left the gate. The next caller waits for it, so the callers form a chain.</summary>
    private Task _last = Task.CompletedTask;

    /// <summary>True if no caller is inside the gate, and none waits for it.</summary>
    public bool IsFree => Volatile.Read(ref _last).IsCompleted;

    /// <summary>Waits until all earlier callers have left the gate. The caller is then inside until it disposes the result.</summary>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The call has timed out.</exception>
    public async ValueTask<Pass> EnterAsync(CallContext call)
    {
        Pass pass = new(this);
        Task previous = Interlocked.Exchange(ref _last, pass.Ended);
        try
        {
            return await call.WaitAsync(previous, call.Remaining).ConfigureAwait(false) ? pass : throw Failures.Locked(call);
        }
        catch
        {
            // This caller gives up, but later ones wait for its pass. So the pass ends as soon as its predecessor has left.
            _ = previous.ContinueWith(
                _ => pass.Dispose(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            throw;
        }
    }

    /// <summary>One caller's place in the gate's queue. Disposing it admits the next caller.</summary>
    public sealed class Pass(FifoGate gate) : IDisposable
    {
        /// <summary>
        /// Completed when the caller leaves the gate. Its continuations run inline, so that callers which have given up are skipped without
        /// the thread pool. <see cref="CallContext"/> continues the waiting callers on another thread.
        /// </summary>
        private readonly TaskCompletionSource _ended = new();

        /// <summary>Completes when this pass is disposed. The next caller waits for it.</summary>
        public Task Ended => _ended.Task;

        /// <summary>True if a later caller has queued behind this pass. That caller may have given up since.</summary>
        public bool HasWaiters => Volatile.Read(ref gate._last) != Ended;

        public void Dispose() => _ended.TrySetResult();
    }
}
