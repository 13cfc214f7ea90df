using RaftActors.Internal.Client.Requests;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The read barriers of one <see cref="NodeTurn"/>. A node may have been evicted from the write lock without knowing, and its draft (its
/// private copy of the database) would then be stale. So a transaction reads the draft only if the ticket has been the head at some moment
/// after that transaction began to wait.
/// </summary>
/// <remarks>
/// Transactions are known by their numbers among the <see cref="WriteLock.Arrivals"/>. One barrier serves all that wait when it begins, and
/// so does a commit that is acknowledged. Only the writer that is next in the turn uses this, so it needs no lock.
/// </remarks>
internal sealed class TurnBarriers(DatabaseClient client)
{
    /// <summary>
    /// The highest confirmed arrival number; a node numbers its transactions as they ask for the write lock. The transactions up to it were
    /// already waiting when a successful read barrier or commit began, and so need no barrier of their own.
    /// </summary>
    private long _confirmed;

    /// <summary>
    /// A read barrier that <see cref="PrefetchBarrier"/> has started for transactions that are still queued; null if there is none. It runs
    /// while earlier transactions have the write lock, so that the queued ones need not wait for it later.
    /// </summary>
    private Barrier? _prefetched;

    /// <summary>
    /// True if the transaction with this arrival number (its position among those that have asked for the write lock) needs no read
    /// barrier, because a barrier or commit that began after its arrival has succeeded.
    /// </summary>
    public bool IsConfirmed(long arrival) => arrival <= _confirmed;

    /// <summary>
    /// Records that the transactions up to this arrival number (counted as they ask for the write lock) need no further read barrier,
    /// because one has succeeded since. Each still has to check in the local queue that the node has the lock.
    /// </summary>
    public void Confirm(long arrivals) => _confirmed = Math.Max(_confirmed, arrivals);

    /// <summary>
    /// Waits for a read barrier that began after the given transaction arrived: the prefetched one if it qualifies, or a new one. Returns
    /// the highest arrival number that the barrier covers, for <see cref="Confirm"/>; null if it has failed or timed out.
    /// </summary>
    public async ValueTask<long?> PassAsync(long arrival, CallContext call)
    {
        Barrier barrier = _prefetched is { } prefetched && arrival <= prefetched.Arrivals ? prefetched : Begin(call);
        _prefetched = null;
        bool isAnswered = await call.WaitAsync(barrier.Answer, call.Remaining).ConfigureAwait(false);
        if (!isAnswered)
        {
            return null;
        }

        ReadAnswer answer = await barrier.Answer.ConfigureAwait(false);
        return answer is ReadFailed ? null : barrier.Arrivals;
    }

    /// <summary>
    /// Starts a read barrier in advance once more than half of the queued transactions need one. The barrier is then answered while the
    /// confirmed transactions run, so the others need not wait for it.
    /// </summary>
    /// <param name="arrival">The arrival number of the transaction that is about to run.</param>
    /// <param name="call">That transaction's call, whose remaining time limits the barrier.</param>
    public void PrefetchBarrier(long arrival, CallContext call)
    {
        long confirmedWaiters = _confirmed - arrival;
        long otherWaiters = client.Lock.Arrivals - _confirmed;
        if (otherWaiters > confirmedWaiters && (_prefetched is null || IsConfirmed(_prefetched.Arrivals)))
        {
            _prefetched = Begin(call);
        }
    }

    /// <summary>
    /// Starts a read barrier that covers all transactions which have arrived so far. It serves other callers too, so this call's token must
    /// not cancel it.
    /// </summary>
    private Barrier Begin(CallContext call)
    {
        long arrivals = client.Lock.Arrivals;
        return new(client.SubmitBarrier(call.Remaining, CancellationToken.None), arrivals);
    }

    /// <summary>A read barrier that has been submitted.</summary>
    /// <param name="Answer">Completes when the barrier has passed or failed.</param>
    /// <param name="Arrivals">The highest arrival number that the barrier covers: the count of arrivals when it began.</param>
    private sealed record Barrier(Task<ReadAnswer> Answer, long Arrivals);
}
