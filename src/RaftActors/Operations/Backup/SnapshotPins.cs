using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Defers the deletion of a member's old snapshots while a backup reads one. A busy stream takes new snapshots meanwhile, so a slow backup
/// would otherwise never finish. Thread-safe.
/// </summary>
internal sealed class SnapshotPins
{
    private readonly Lock _lock = new();
    private readonly List<Pin> _pins = [];

    /// <summary>Holds the snapshots under a persistence id until the result is disposed.</summary>
    public IDisposable Hold(string persistenceId)
    {
        Pin pin = new(this, persistenceId);
        lock (_lock)
        {
            _pins.Add(pin);
        }

        return pin;
    }

    /// <summary>Wraps the way that snapshot stores are asked.</summary>
    public Func<IActorRef, object, TimeSpan, Task<object>> Guard(Func<IActorRef, object, TimeSpan, Task<object>> ask)
    {
        return (store, request, timeout) =>
            request is DeleteSnapshots delete && Released(delete.PersistenceId) is { IsCompleted: false } held
                ? AskAfterAsync(held, store, request, timeout)
                : ask(store, request, timeout);

        async Task<object> AskAfterAsync(Task held, IActorRef store, object request, TimeSpan timeout)
        {
            await held.ConfigureAwait(false);
            return await ask(store, request, timeout).ConfigureAwait(false);
        }
    }

    // A backup that begins later need not be waited for: it reads the newest snapshot, which this deletion keeps.
    private Task Released(string persistenceId)
    {
        lock (_lock)
        {
            return Task.WhenAll(_pins.Where(p => p.PersistenceId == persistenceId).Select(p => p.Released));
        }
    }

    private sealed class Pin(SnapshotPins owner, string persistenceId) : IDisposable
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string PersistenceId => persistenceId;

        public Task Released => _released.Task;

        public void Dispose()
        {
            lock (owner._lock)
            {
                owner._pins.Remove(this);
            }

            _released.TrySetResult();
        }
    }
}
