namespace RaftActors.Persistence.Client;

/// <summary>Runs the work of each persistence ID in the order of its arrival, one at a time. Thread-safe.</summary>
internal sealed class IdOrder
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task> _latest = new(StringComparer.Ordinal);

    /// <summary>Completes when the work that has arrived so far is over, however it ends.</summary>
    public Task WhenIdle(string id)
    {
        lock (_gate)
        {
            return _latest.GetValueOrDefault(id, Task.CompletedTask);
        }
    }

    public async Task RunAsync(string id, Func<Task> work)
    {
        TaskCompletionSource over = new();
        Task earlier;
        lock (_gate)
        {
            earlier = _latest.GetValueOrDefault(id, Task.CompletedTask);
            _latest[id] = over.Task;
        }

        try
        {
            await earlier.ConfigureAwait(false);
            await work().ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                if (_latest[id] == over.Task)
                {
                    _latest.Remove(id);
                }
            }

            over.SetResult();
        }
    }
}
