namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>A mutex that admits its callers in the order of their arrival, whether they block or await.</summary>
internal sealed class FifoGate
{
    private Task _last = Task.CompletedTask;

    /// <summary>Nobody is within it, and nobody waits.</summary>
    public bool IsFree => Volatile.Read(ref _last).IsCompleted;

    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The call's time is up.</exception>
    public async ValueTask<Pass> EnterAsync(Call call)
    {
        Pass pass = new(this);
        Task previous = Interlocked.Exchange(ref _last, pass.Ended);
        try
        {
            return await call.WaitAsync(previous, call.Left).ConfigureAwait(false) ? pass : throw Failures.Locked(call);
        }
        catch
        {
            _ = previous.ContinueWith(
                _ => pass.Dispose(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            throw;
        }
    }

    /// <summary>Disposing it admits the next caller.</summary>
    public sealed class Pass(FifoGate gate) : IDisposable
    {
        // Callers that have given up are skipped inline, without the thread pool. Call continues the others on another thread.
        private readonly TaskCompletionSource _ended = new();

        public Task Ended => _ended.Task;

        public bool HasFollowers => Volatile.Read(ref gate._last) != Ended;

        public void Dispose() => _ended.TrySetResult();
    }
}
