namespace RaftActors.Persistence.Client;

/// <summary>Gives the work of each persistence ID its turn, in the order of its arrival. Thread-safe.</summary>
internal sealed class IdOrder
{
    private readonly Lock _gate = new();

    // The IDs that have work under way, each with those who wait for it. Mostly nobody does, and a turn then allocates nothing.
    private readonly Dictionary<string, Queue<TaskCompletionSource<Turn>>?> _busy = new(StringComparer.Ordinal);

    /// <summary>Completes when the work that has arrived so far is over, however it ends.</summary>
    public async Task WhenIdle(string id) => (await EnterAsync(id).ConfigureAwait(false)).Dispose();

    /// <summary>The caller must dispose the turn, once.</summary>
    public ValueTask<Turn> EnterAsync(string id)
    {
        lock (_gate)
        {
            if (_busy.TryAdd(id, null))
            {
                return new(new Turn(this, id));
            }

            TaskCompletionSource<Turn> waiter = new();
            (_busy[id] ??= new()).Enqueue(waiter);
            return new(waiter.Task);
        }
    }

    private void Leave(string id)
    {
        TaskCompletionSource<Turn>? next = null;
        lock (_gate)
        {
            if (_busy[id]?.TryDequeue(out next) != true)
            {
                _busy.Remove(id);
            }
        }

        next?.SetResult(new(this, id));
    }

    internal readonly struct Turn(IdOrder order, string id) : IDisposable
    {
        public void Dispose() => order.Leave(id);
    }
}
