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

    /// <summary>One pin for each backup that is reading a member's snapshots now. Guarded by the lock.</summary>
    private readonly List<Pin> _pins = [];

    /// <summary>Defers the deletion of the snapshots with this persistence id until the result is disposed.</summary>
    public IDisposable Hold(string persistenceId)
    {
        Pin pin = new(this, persistenceId);
        lock (_lock)
        {
            _pins.Add(pin);
        }

        return pin;
    }

    /// <summary>
    /// Wraps the function that sends requests to snapshot stores, so that a deletion waits until the pins on its snapshots are released.
    /// All other requests pass at once.
    /// </summary>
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

    /// <summary>
    /// Completes when the present pins on these snapshots are released. A backup that begins later need not be waited for: it reads the
    /// newest snapshot, which the deletion keeps.
    /// </summary>
    private Task Released(string persistenceId)
    {
        lock (_lock)
        {
            return Task.WhenAll(_pins.Where(p => p.PersistenceId == persistenceId).Select(p => p.Released));
        }
    }

    /// <summary>One backup's hold on the snapshots of a persistence id, until it is disposed.</summary>
    private sealed class Pin(SnapshotPins owner, string persistenceId) : IDisposable
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The persistence id of the snapshots that must not be deleted while this pin exists.</summary>
        public string PersistenceId => persistenceId;

        /// <summary>Completes when the pin is disposed, which lets the deferred deletions proceed.</summary>
        public Task Released => _released.Task;

        /// <summary>Removes the pin, and lets the deletions that wait for it proceed.</summary>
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
