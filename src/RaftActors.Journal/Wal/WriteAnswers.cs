using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Answers writes in the order in which they were asked for, whatever order they end in, as journals of Akka.Persistence do. Anyone who
/// ends a write tells the answers. Thread-safe.
/// </summary>
/// <param name="journal">The sender of the answers.</param>
internal sealed class WriteAnswers(IActorRef journal)
{
    private readonly Queue<Place> _open = new();
    private bool _answering;

    /// <summary>Takes the place of a request in the order.</summary>
    public Place Expect(WriteMessages request)
    {
        Place place = new(request);
        lock (_open)
        {
            _open.Enqueue(place);
        }

        return place;
    }

    /// <summary>It is durable, but for atomic writes with a rejection.</summary>
    public void Succeed(Place place, IReadOnlyList<Exception?>? rejections) => End(place, rejections, null);

    /// <summary>Whether anything of it is stored is not known.</summary>
    public void Fail(Place place, Exception reason) => End(place, null, reason);

    /// <summary>Fails what has been waiting for too long. Its outcome, if there is ever one, goes nowhere: the persistent actor reads what is stored when it starts again.</summary>
    public void GiveUp(TimeSpan timeout, string directory)
    {
        List<Place> overdue;
        lock (_open)
        {
            overdue = [.. _open.Where(p => !p.HasEnded && Stopwatch.GetElapsedTime(p.Since) > timeout)];
        }

        foreach (Place place in overdue)
        {
            Fail(place, Overdue(timeout, directory));
        }
    }

    public static TimeoutException Overdue(TimeSpan timeout, string directory) =>
        new($"The disk of the journal in {directory} has not answered for {timeout.TotalSeconds} s (circuit-breaker.call-timeout).");

    private void End(Place place, IReadOnlyList<Exception?>? rejections, Exception? failure)
    {
        lock (_open)
        {
            if (place.HasEnded)
            {
                return;
            }

            place.End(rejections, failure);
            if (_answering)
            {
                return;
            }

            _answering = true;
        }

        // Not under the lock: what an answer leads to may end other writes.
        while (TakeNext() is { } next)
        {
            next.Answer(journal);
        }
    }

    private Place? TakeNext()
    {
        lock (_open)
        {
            if (_open.TryPeek(out Place? first) && first.HasEnded)
            {
                return _open.Dequeue();
            }

            _answering = false;
            return null;
        }
    }

    /// <summary>The place of one request.</summary>
    internal sealed class Place(WriteMessages request)
    {
        private IReadOnlyList<Exception?>? _rejections;
        private Exception? _failure;

        public long Since { get; } = Stopwatch.GetTimestamp();

        public bool HasEnded { get; private set; }

        public void End(IReadOnlyList<Exception?>? rejections, Exception? failure)
        {
            HasEnded = true;
            _rejections = rejections;
            _failure = failure;
        }

        public void Answer(IActorRef journal)
        {
            IActorRef actor = request.PersistentActor;
            int id = request.ActorInstanceId;
            actor.Tell(_failure is null ? WriteMessagesSuccessful.Instance : new WriteMessagesFailed(_failure, request.Messages.Count(m => m is AtomicWrite)), journal);
            int index = 0;
            foreach (IPersistentEnvelope envelope in request.Messages)
            {
                if (envelope is not AtomicWrite write)
                {
                    actor.Tell(new LoopMessageSuccess(envelope.Payload, id), envelope.Sender);
                    continue;
                }

                Exception? rejection = _rejections?[index++];
                foreach (IPersistentRepresentation e in (IEnumerable<IPersistentRepresentation>)write.Payload)
                {
                    object answer = _failure is not null ? new WriteMessageFailure(e, _failure, id)
                        : rejection is not null ? new WriteMessageRejected(e, rejection, id)
                        : new WriteMessageSuccess(e, id);
                    actor.Tell(answer, e.Sender);
                }
            }
        }
    }
}
