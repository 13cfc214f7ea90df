using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RaftActors.Protocol;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Writes for all streams of the node in rounds: a round takes every write that waits, and ends with one message from the log's thread.
/// What becomes ready meanwhile is the next round. Belongs to the journal's actor.
/// </summary>
/// <remarks>
/// A write is taken and submitted within one message of that actor. So a stream that has restarted, and asks for its highest sequence
/// number, waits for whatever its predecessor has had taken.
/// </remarks>
/// <param name="journal">Gets each <see cref="Round"/> when the log has answered all of its writes.</param>
/// <param name="encoder">Serializes the events.</param>
/// <param name="maxBytes">A round takes no further write when it has this size, so that it is about one sync.</param>
/// <param name="submit">Gives requests to the log.</param>
internal sealed class GroupCommit(IActorRef journal, EventEncoder encoder, int maxBytes, Action<IReadOnlyList<Request>> submit)
{
    private readonly List<Round> _open = [];

    /// <summary>Begins a round, or releases the group if nothing waits.</summary>
    public void Begin(IWriteGroup group)
    {
        Round? round = null;
        long bytes = 0;
        while (bytes < maxBytes && group.Take() is { } write)
        {
            EventToWrite[] events;
            try
            {
                events = encoder.Encode(write, ref bytes);
            }
            catch (Exception e)
            {
                write.Failed(e, isRejected: true);
                continue;
            }

            (round ??= new Round(group, journal)).Add(write, events);
        }

        if (round is null)
        {
            group.Release();
            return;
        }

        _open.Add(round);
        submit(round.Requests);
    }

    /// <summary>The log has answered.</summary>
    public void End(Round round)
    {
        _open.Remove(round);
        round.Report(null);
        if (!IsOpen(round.Group))
        {
            Begin(round.Group);
        }
    }

    /// <summary>Fails the rounds that have taken too long. Their outcome, if there is ever one, goes nowhere.</summary>
    public void GiveUp(TimeSpan timeout, string directory)
    {
        foreach (Round round in _open.ToArray())
        {
            if (round.Age > timeout)
            {
                _open.Remove(round);
                round.Report(WriteAnswers.Overdue(timeout, directory));
            }

            // The time limit of the writes behind a round that hangs must run too.
            if (round.Age > timeout / 8)
            {
                Begin(round.Group);
            }
        }
    }

    private bool IsOpen(IWriteGroup group)
    {
        foreach (Round round in _open)
        {
            if (round.Group == group)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Writes of different streams that were submitted together. Each has its own outcome.</summary>
    internal sealed class Round(IWriteGroup group, IActorRef journal) : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        private readonly long _since = Stopwatch.GetTimestamp();
        private readonly List<Part> _parts = [];
        private int _unanswered;
        private bool _isReported;

        public IWriteGroup Group => group;

        public TimeSpan Age => Stopwatch.GetElapsedTime(_since);

        public IReadOnlyList<Request> Requests => _parts;

        public void Add(IWriteGroup.IWrite write, EventToWrite[] events)
        {
            _parts.Add(new Part(this, write, events));
            _unanswered++;
        }

        /// <summary>Tells each writer its outcome, or this failure instead. Only the first call counts.</summary>
        public void Report(Exception? failure)
        {
            if (_isReported)
            {
                return;
            }

            _isReported = true;
            foreach (Part part in _parts)
            {
                if ((failure ?? part.Failure) is { } cause)
                {
                    part.Write.Failed(cause, isRejected: false);
                }
                else
                {
                    part.Write.Written();
                }
            }
        }

        private void OnAnswered()
        {
            if (Interlocked.Decrement(ref _unanswered) == 0)
            {
                journal.Tell(this, ActorRefs.NoSender);
            }
        }

        private sealed class Part(Round round, IWriteGroup.IWrite write, EventToWrite[] events)
            : AppendRequest(write.PersistenceId, [events])
        {
            private bool _isAnswered;

            public IWriteGroup.IWrite Write { get; } = write;

            public Exception? Failure { get; private set; }

            public override void Complete() => Answer(null);

            public override void Fail(Exception cause) => Answer(cause);

            // A writer that crashes fails all the requests that it has taken, also those that it has answered.
            private void Answer(Exception? failure)
            {
                if (!_isAnswered)
                {
                    (_isAnswered, Failure) = (true, failure);
                    round.OnAnswered();
                }
            }
        }
    }
}
