namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>A mutex that admits its callers in the order of their arrival, whether they block or await.</summary>
internal sealed class FifoGate
{
    private Task _last = Task.CompletedTask;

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
            _ = previous.ContinueWith(_ => pass.Dispose(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
            throw;
        }
    }

    /// <summary>Disposing it admits the next caller.</summary>
    public sealed class Pass(FifoGate gate) : IDisposable
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Ended => _ended.Task;

        public bool HasFollowers => Volatile.Read(ref gate._last) != Ended;

        public void Dispose() => _ended.TrySetResult();
    }
}
