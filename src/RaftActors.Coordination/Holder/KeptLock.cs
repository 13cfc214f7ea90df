using Akka.Coordination;

namespace RaftActors.Coordination.Holder;

/// <summary>A lock for an actor that looks at it on each tick, instead of awaiting it. Not thread-safe.</summary>
internal sealed class KeptLock(RaftLocks locks, string name)
{
    private Task<RaftLock?>? _attempt;

    public bool IsHeld => Acquired is { IsHeld: true };

    private RaftLock? Acquired => _attempt is { IsCompletedSuccessfully: true } done ? done.Result : null;

    /// <summary>Unless it is held or an attempt is open, waits for it in its queue.</summary>
    public void Queue() => Begin(waits: true);

    /// <summary>Unless it is held or an attempt is open, takes it if nobody holds it or waits for it.</summary>
    public void TryAcquire() => Begin(waits: false);

    /// <summary>An attempt that is still open continues.</summary>
    public void Release() => Release(Acquired);

    private static void Release(RaftLock? held) => _ = held?.DisposeAsync().AsTask();

    private void Begin(bool waits)
    {
        if (_attempt is not { IsCompleted: false } && !IsHeld)
        {
            _attempt = AcquireAsync(waits);
        }
    }

    private async Task<RaftLock?> AcquireAsync(bool waits)
    {
        try
        {
            RaftLock? held = waits
                ? await locks.AcquireAsync(name, CancellationToken.None).ConfigureAwait(false)
                : await locks.TryAcquireAsync(name, CancellationToken.None).ConfigureAwait(false);

            // A node that shuts down waits for its releases.
            held?.Lost.Register(() => Release(held));
            return held;
        }
        catch (LeaseException)
        {
            return null;
        }
    }
}
