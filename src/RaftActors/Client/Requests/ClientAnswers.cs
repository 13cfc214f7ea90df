using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// One work item that delivers the answers to a batch of requests, and so runs their clients' continuations one after the other. Fast
/// continuations run on the consensus thread after its own work, which wakes no other thread. Slow ones run on the thread pool, where a
/// work item for each would cost more than their writes. If one takes long there, another thread delivers the rest.
/// </summary>
internal sealed class ClientAnswers(ClientRequest[] requests, int from, int end, ClientThreads threads) : IGuest
{
    /// <summary>
    /// How long each continuation of a large batch may take, on average, before the batch counts as slow. Slow continuations are kept off
    /// the consensus threads.
    /// </summary>
    private static readonly TimeSpan AllowancePerClient = TimeSpan.FromMicroseconds(10);

    /// <summary>The position of the next request to deliver. Several threads may take from it at once.</summary>
    private int _next = from;

    /// <summary>Where the scheduler records how long the continuations of this stream's clients take.</summary>
    public Pace Pace => threads.Pace;

    /// <summary>How long the remaining continuations may take together and still count as fast enough for a consensus thread.</summary>
    public TimeSpan Allowance => (end - _next) * AllowancePerClient;

    /// <summary>
    /// Tells the clients of a range of proposals that their entries are committed and applied. Where possible, their continuations run
    /// together in one work item.
    /// </summary>
    /// <param name="batch">All proposals of a batch.</param>
    /// <param name="from">The position of the first proposal to answer.</param>
    /// <param name="end">The position after the last one.</param>
    /// <param name="first">The log index of the batch's first entry.</param>
    /// <param name="term">The term of the batch.</param>
    /// <param name="threads">Decides where the continuations run.</param>
    public static void Commit(PendingProposal[] batch, int from, int end, LogIndex first, Term term, ClientThreads threads)
    {
        bool useThisThread = threads.Choose();

        // Nothing is deferred in a batch with an inline continuation: that client may have reused its proposal before the deferred
        // answers are delivered.
        bool isWorthDeferring = useThisThread || end - from > 1;
        bool mayDefer = isWorthDeferring && Array.FindIndex(batch, from, end - from, static p => p.ContinuesInline) < 0;
        bool isAnyDeferred = false;
        for (int i = from; i < end; i++)
        {
            bool isDeferred = mayDefer && batch[i].CanDeferDelivery;
            batch[i].Commit(first + i, term, isDeferred);
            isAnyDeferred |= isDeferred;
        }

        if (isAnyDeferred)
        {
            new ClientAnswers(batch, from, end, threads).Start(useThisThread);
        }
    }

    /// <summary>Delivers the answers that <see cref="PendingRead.AnswerForLater"/> has deferred, all in one work item.</summary>
    /// <param name="reads">The reads of a batch. Those without a deferred answer are left alone.</param>
    /// <param name="threads">Decides where the continuations run.</param>
    public static void Deliver(PendingRead[] reads, ClientThreads threads)
    {
        bool useThisThread = threads.Choose();
        if (Array.Exists(reads, static r => r.CanDeferDelivery))
        {
            new ClientAnswers(reads, 0, reads.Length, threads).Start(useThisThread);
        }
    }

    /// <summary>Delivers the answers on a consensus thread, after that thread's own work.</summary>
    public void Run() => DeliverRemaining();

    /// <summary>Queues this work item on the thread pool, where it delivers the answers that no other thread has taken.</summary>
    public void Offload() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    /// <summary>
    /// Has the thread pool deliver the remaining answers, because a continuation takes long on the consensus thread. The watchdog calls
    /// this.
    /// </summary>
    public void OffloadRemaining() => Offload();

    /// <summary>
    /// Delivers the answers on the thread pool. If several remain, it first queues itself again, so that another thread can deliver the
    /// rest while one continuation is slow.
    /// </summary>
    public void Execute()
    {
        if (Volatile.Read(ref _next) + 1 < end)
        {
            Offload();
        }

        DeliverRemaining();
    }

    /// <summary>
    /// Schedules the delivery: on this consensus thread if that is wanted and possible, and otherwise on the thread pool.
    /// </summary>
    private void Start(bool useThisThread)
    {
        if (!useThisThread || !WorkScheduler.TryRunHere(this))
        {
            Offload();
        }
    }

    /// <summary>
    /// Delivers the deferred answers that no other thread has taken, one at a time, which runs each client's continuation on this thread.
    /// </summary>
    private void DeliverRemaining()
    {
        ExecutionContext? ownContext = ExecutionContext.Capture();
        for (int i = ClaimNext(); i < end; i = ClaimNext())
        {
            requests[i].DeliverLater();
            if (ownContext is not null)
            {
                // Keeps the AsyncLocal values that one client has set from reaching the next.
                ExecutionContext.Restore(ownContext);
            }
        }
    }

    /// <summary>Reserves the next request for this thread, and returns its position, which is past the end if none is left.</summary>
    private int ClaimNext() => Interlocked.Increment(ref _next) - 1;
}
