using RaftActors.Coordination.Holder;

namespace RaftActors.Coordination;

/// <summary>A lock that was acquired from <see cref="RaftLocks"/>. It is renewed until it is disposed or lost. Thread-safe.</summary>
public sealed class RaftLock : IAsyncDisposable
{
    // Never disposed: it has no timer, and callers may keep its token.
    private readonly CancellationTokenSource _lost = new();
    private readonly LockClient _client;
    private readonly Claim _claim;
    private readonly TimeSpan _operationTimeout;

    internal RaftLock(LockClient client, Claim claim, TimeSpan operationTimeout)
    {
        _client = client;
        _claim = claim;
        _operationTimeout = operationTimeout;

        // The token is cancelled at once, and its callbacks run on the thread pool.
        claim.OnLost = reason => _ = _lost.CancelAsync();
    }

    /// <summary>The lock's name.</summary>
    public string Name => _claim.Name;

    /// <summary>
    /// Greater than the token of every earlier holder of this name. Send it with each write, and have the resource refuse a token that is
    /// lower than one it has seen: that is what stops a holder whose process was paused.
    /// </summary>
    public long FencingToken => _claim.Token;

    /// <summary>Whether the lock is held exclusively at this instant. It reads the clock. Once false, it stays false.</summary>
    public bool IsHeld => _client.IsHeld(_claim);

    /// <summary>Cancelled when the lock could not be renewed or the actor system shuts down, before anybody else can acquire it.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>
    /// Releases the lock, and waits for the voters for at most <see cref="RaftLeaseOptions.OperationTimeout"/>. It does not throw: the
    /// release is retried in the background until it succeeds or the lock expires.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        Task released = _client.Release(_claim).WaitAsync(_operationTimeout, CancellationToken.None);
        await released.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
