namespace RaftActors.Internal.Network.Adapter;

/// <summary>Lets the attempts to connect to one peer take turns. Thread-safe.</summary>
/// <remarks>
/// Akka.Remote has one writer actor for each peer, but can lose track of it after a quarantine, and then starts another. The peer closes
/// the first connection when the second arrives. If that ends the first writer, Akka.Remote forgets the second too and starts a third, and
/// so on without a pause. A writer does not end if this side closes its connection after the handshake. So each attempt waits until the
/// previous one has got that far, and <see cref="TransportAdapter"/> then closes the previous connection.
/// </remarks>
internal sealed class DialQueue
{
    // An attempt that hangs must not hold up the next for its whole timeout.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly Lock _guard = new();
    private readonly Dictionary<Endpoint, Turn> _latest = [];

    /// <summary>Dispose the result when the peer has answered the handshake, or the attempt has failed.</summary>
    public async Task<IDisposable> WaitForTurnAsync(Endpoint peer)
    {
        Turn turn = new(this, peer);
        Turn? previous;
        lock (_guard)
        {
            previous = _latest.GetValueOrDefault(peer);
            _latest[peer] = turn;
        }

        if (previous is not null)
        {
            await previous.Ended.WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return turn;
    }

    private void Forget(Endpoint peer, Turn turn)
    {
        lock (_guard)
        {
            if (_latest.GetValueOrDefault(peer) == turn)
            {
                _latest.Remove(peer);
            }
        }
    }

    private sealed class Turn(DialQueue queue, Endpoint peer) : IDisposable
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Ended => _ended.Task;

        public void Dispose()
        {
            queue.Forget(peer, this);
            _ended.TrySetResult();
        }
    }
}
