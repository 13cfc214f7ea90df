using RaftActors.Internal.Client.Requests;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The read barriers of one <see cref="NodeTurn"/>. A node may have been evicted without knowing, and its draft would then be stale. So a
/// transaction reads the draft only if the ticket has been the head at some moment after that transaction began to wait.
/// </summary>
/// <remarks>
/// Transactions are known by their numbers among the <see cref="WriteLock.Arrivals"/>. One barrier serves all that wait when it begins, and
/// so does a commit that is acknowledged. Only the writer whose turn it is uses this.
/// </remarks>
internal sealed class TurnBarriers(DatabaseClient client)
{
    private long _confirmed;
    private Barrier? _ahead;

    public bool IsConfirmed(long arrival) => arrival <= _confirmed;

    /// <summary>The transactions up to this number need no further barrier. Each still has to find the ticket at the head.</summary>
    public void Confirm(long arrivals) => _confirmed = Math.Max(_confirmed, arrivals);

    /// <summary>Returns the number to <see cref="Confirm"/>; null if the barrier has failed.</summary>
    public async ValueTask<long?> PassAsync(long arrival, Call call)
    {
        Barrier barrier = _ahead is { } ahead && arrival <= ahead.Arrivals ? ahead : Begin(call);
        _ahead = null;
        bool isAnswered = await call.WaitAsync(barrier.Answer, call.Left).ConfigureAwait(false);
        return isAnswered && await barrier.Answer.ConfigureAwait(false) is not ReadFailed ? barrier.Arrivals : null;
    }

    /// <summary>Once half of the queue needs a barrier, begins one. It is then answered while the other half runs.</summary>
    /// <param name="arrival">The number of the transaction that is about to run.</param>
    /// <param name="call">Its call.</param>
    public void BeginAhead(long arrival, Call call)
    {
        long confirmedWaiters = _confirmed - arrival;
        long otherWaiters = client.Lock.Arrivals - _confirmed;
        if (otherWaiters > confirmedWaiters && (_ahead is null || IsConfirmed(_ahead.Arrivals)))
        {
            _ahead = Begin(call);
        }
    }

    // It serves other callers too, so this one's token must not cancel it.
    private Barrier Begin(Call call)
    {
        long arrivals = client.Lock.Arrivals;
        return new(client.SubmitBarrier(call.Left, CancellationToken.None), arrivals);
    }

    private sealed record Barrier(Task<ReadAnswer> Answer, long Arrivals);
}
