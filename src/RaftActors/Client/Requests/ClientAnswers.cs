using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The answers to requests that were done together: all clients go on, one after the other. While they are quick they do so at the end of
/// what a thread of consensus has to do, and no thread is woken for them. Others do it on the thread pool, in one piece of work, for a
/// piece for each of them would cost more than their writes; when the code of one takes its time there, another thread goes on with the
/// rest.
/// </summary>
internal sealed class ClientAnswers(ClientRequest[] requests, int from, int end, ClientThreads threads) : IGuest
{
    // So long may a client take when there are many.
    private static readonly TimeSpan Each = TimeSpan.FromMicroseconds(10);

    private int _next = from;

    public Pace Pace => threads.Pace;

    public TimeSpan Allowance => (end - _next) * Each;

    /// <summary>Tells clients that what they proposed is committed and applied.</summary>
    /// <param name="batch">All proposals of a batch.</param>
    /// <param name="from">The first that is meant.</param>
    /// <param name="end">The one behind the last.</param>
    /// <param name="first">The place of the batch's first entry in the log.</param>
    /// <param name="term">Its term.</param>
    /// <param name="threads">Where the clients of this stream go on.</param>
    public static void Commit(PendingProposal[] batch, int from, int end, LogIndex first, Term term, ClientThreads threads)
    {
        bool areHere = threads.Choose();

        // Of those that go on at once, one may be another proposal already when the rest is answered.
        bool together = (areHere || end - from > 1) && Array.FindIndex(batch, from, end - from, static p => p.ContinuesInline) < 0;
        bool anyLater = false;
        for (int i = from; i < end; i++)
        {
            bool isLater = together && batch[i].IsAwaited;
            batch[i].Commit(first + i, term, isLater);
            anyLater |= isLater;
        }

        if (anyLater)
        {
            new ClientAnswers(batch, from, end, threads).Start(areHere);
        }
    }

    /// <summary>Tells clients what they have asked for.</summary>
    /// <param name="reads">Some have their answers for later.</param>
    /// <param name="threads">Where the clients of this stream go on.</param>
    public static void Deliver(PendingRead[] reads, ClientThreads threads)
    {
        bool areHere = threads.Choose();
        if (Array.Exists(reads, static r => r.IsAwaited))
        {
            new ClientAnswers(reads, 0, reads.Length, threads).Start(areHere);
        }
    }

    /// <summary>On a thread of consensus.</summary>
    public void Run() => GiveRest();

    /// <inheritdoc/>
    public void Offload() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    /// <inheritdoc/>
    public void OffloadRemaining() => Offload();

    /// <summary>On the thread pool.</summary>
    public void Execute()
    {
        if (Volatile.Read(ref _next) + 1 < end)
        {
            Offload();
        }

        GiveRest();
    }

    private void Start(bool here)
    {
        if (!here || !WorkScheduler.TryRunHere(this))
        {
            Offload();
        }
    }

    private void GiveRest()
    {
        ExecutionContext? own = ExecutionContext.Capture();
        while (Interlocked.Increment(ref _next) - 1 is var i && i < end)
        {
            requests[i].DeliverLater();
            if (own is not null)
            {
                // Nothing that a client has set for its own code (AsyncLocal) reaches the next one.
                ExecutionContext.Restore(own);
            }
        }
    }
}
