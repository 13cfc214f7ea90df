using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Answers the writes of persistent actors in the order of their requests, whatever order they end in, as journals of Akka.Persistence do.
/// The thread that ends a write sends the answers that have become due. Thread-safe.
/// </summary>
/// <param name="journal">The sender of the answers.</param>
internal sealed class WriteAnswers(IActorRef journal)
{
    /// <summary>
    /// The writes that have not been answered, in the order of their requests. The queue is also the lock of this object.
    /// </summary>
    private readonly Queue<PendingWrite> _unanswered = new();

    /// <summary>
    /// True while one thread is sending answers. Others then only record their outcome, which keeps the answers in order.
    /// </summary>
    private bool _isAnswering;

    /// <summary>
    /// Reserves a request's position in the order of answers. Pass the result to <see cref="Succeed"/> or <see cref="Fail"/>.
    /// </summary>
    public PendingWrite Expect(WriteMessages request)
    {
        PendingWrite pending = new(request);
        lock (_unanswered)
        {
            _unanswered.Enqueue(pending);
        }

        return pending;
    }

    /// <summary>
    /// Records that a write is durable, except for the atomic writes in it that were rejected, for example because they could not be
    /// serialized. It is answered after all earlier writes.
    /// </summary>
    public void Succeed(PendingWrite pending, IReadOnlyList<Exception?>? rejections) => End(pending, rejections, null);

    /// <summary>
    /// Records that a write has failed, so it is unknown whether any of it is stored. It is answered after all earlier writes.
    /// </summary>
    public void Fail(PendingWrite pending, Exception reason) => End(pending, null, reason);

    /// <summary>
    /// Fails the writes that have waited longer than <paramref name="timeout"/>. A later outcome of those is ignored: the persistent actor
    /// reads what is stored when it restarts.
    /// </summary>
    public void FailOverdue(TimeSpan timeout, string directory)
    {
        List<PendingWrite> overdue;
        lock (_unanswered)
        {
            overdue = [.. _unanswered.Where(p => !p.HasEnded && Stopwatch.GetElapsedTime(p.StartedAt) > timeout)];
        }

        foreach (PendingWrite pending in overdue)
        {
            Fail(pending, Overdue(timeout, directory));
        }
    }

    /// <summary>Creates the exception for a write that the disk has not finished within the call timeout.</summary>
    public static TimeoutException Overdue(TimeSpan timeout, string directory) =>
        new($"The disk of the journal in {directory} has not answered for {timeout.TotalSeconds} s (circuit-breaker.call-timeout).");

    /// <summary>
    /// Records the first outcome of a write, and sends the answers that are due now, unless another thread is sending them.
    /// </summary>
    private void End(PendingWrite pending, IReadOnlyList<Exception?>? rejections, Exception? failure)
    {
        lock (_unanswered)
        {
            if (pending.HasEnded)
            {
                return;
            }

            pending.End(rejections, failure);
            if (_isAnswering)
            {
                return;
            }

            _isAnswering = true;
        }

        // Outside the lock, because sending an answer may end other writes.
        while (TakeNext() is { } next)
        {
            next.Answer(journal);
        }
    }

    /// <summary>
    /// Removes and returns the oldest write if it has ended. Otherwise returns null, and the calling thread stops being the one that sends
    /// answers.
    /// </summary>
    private PendingWrite? TakeNext()
    {
        lock (_unanswered)
        {
            if (_unanswered.TryPeek(out PendingWrite? first) && first.HasEnded)
            {
                return _unanswered.Dequeue();
            }

            _isAnswering = false;
            return null;
        }
    }

    /// <summary>A write request that waits for its outcome, and then for its turn to be answered.</summary>
    internal sealed class PendingWrite(WriteMessages request)
    {
        /// <summary>For each atomic write of the request, why it was rejected, or null. The list is null if none was.</summary>
        private IReadOnlyList<Exception?>? _rejections;

        /// <summary>Why the whole request failed; null if it succeeded, or has not ended.</summary>
        private Exception? _failure;

        /// <summary>
        /// The <see cref="Stopwatch"/> timestamp at which the journal took up the request, from which its timeout counts.
        /// </summary>
        public long StartedAt { get; } = Stopwatch.GetTimestamp();

        /// <summary>True once the write has an outcome, although its answer may still wait for those of earlier writes.</summary>
        public bool HasEnded { get; private set; }

        /// <summary>Stores the outcome of the write for <see cref="Answer"/>. <paramref name="failure"/> is null for a success.</summary>
        public void End(IReadOnlyList<Exception?>? rejections, Exception? failure)
        {
            HasEnded = true;
            _rejections = rejections;
            _failure = failure;
        }

        /// <summary>
        /// Sends the answers that Akka.Persistence expects: first one for the whole request, and then one for each event or deferred
        /// message, in order.
        /// </summary>
        public void Answer(IActorRef journal)
        {
            IActorRef actor = request.PersistentActor;
            int id = request.ActorInstanceId;
            object outcome = _failure is null
                ? WriteMessagesSuccessful.Instance
                : new WriteMessagesFailed(_failure, request.Messages.Count(m => m is AtomicWrite));
            actor.Tell(outcome, journal);
            int index = 0;
            foreach (IPersistentEnvelope envelope in request.Messages)
            {
                if (envelope is not AtomicWrite write)
                {
                    actor.Tell(new LoopMessageSuccess(envelope.Payload, id), envelope.Sender);
                    continue;
                }

                Exception? rejection = _rejections?[index];
                index++;
                foreach (IPersistentRepresentation e in (IEnumerable<IPersistentRepresentation>)write.Payload)
                {
                    actor.Tell(AnswerFor(e, rejection), e.Sender);
                }
            }
        }

        /// <summary>Returns the answer for one event: the request's failure, the rejection of its atomic write, or success.</summary>
        private object AnswerFor(IPersistentRepresentation e, Exception? rejection)
        {
            int id = request.ActorInstanceId;
            if (_failure is not null)
            {
                return new WriteMessageFailure(e, _failure, id);
            }

            return rejection is null ? new WriteMessageSuccess(e, id) : new WriteMessageRejected(e, rejection, id);
        }
    }
}
