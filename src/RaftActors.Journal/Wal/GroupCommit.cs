using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RaftActors.Protocol;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Writes the events of all streams of the node in rounds, so that they share syncs. A round takes every waiting write, and ends with one
/// message from the log's thread. Writes that become ready meanwhile form the next round. Only the journal's actor calls it.
/// </summary>
/// <remarks>
/// A write is taken and submitted within one message of that actor. So a stream that has restarted, and asks for its highest sequence
/// number, waits for every write that was taken from its previous run.
/// </remarks>
/// <param name="journal">Gets each <see cref="Round"/> when the log has answered all of its writes.</param>
/// <param name="encoder">Serializes the events.</param>
/// <param name="maxBytes">A round takes no further write when it has this size, so that it is about one sync.</param>
/// <param name="submit">Gives requests to the log.</param>
internal sealed class GroupCommit(IActorRef journal, EventEncoder encoder, int maxBytes, Action<IReadOnlyList<Request>> submit)
{
    /// <summary>
    /// The rounds (sets of writes that share a sync) that were submitted to the log, and have neither ended nor timed out. A group has
    /// several only if the disk is slow.
    /// </summary>
    private readonly List<Round> _openRounds = [];

    /// <summary>
    /// Takes the waiting writes of the node's streams (the group), up to about one batch, serializes them, and submits them to the log as
    /// one round, which shares a sync. A write that cannot be serialized is rejected. If there is no write to submit, the group is
    /// released, and comes back as a message when it has one.
    /// </summary>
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

            round ??= new Round(group, journal);
            round.Add(write, events);
        }

        if (round is null)
        {
            group.Release();
            return;
        }

        _openRounds.Add(round);
        submit(round.Requests);
    }

    /// <summary>
    /// Handles a round (a set of writes that were submitted together) whose writes the log has all answered: tells each stream its outcome,
    /// and begins the group's next round unless another one is still open.
    /// </summary>
    public void End(Round round)
    {
        _openRounds.Remove(round);
        round.Report(null);
        if (!HasOpenRound(round.Group))
        {
            Begin(round.Group);
        }
    }

    /// <summary>
    /// Fails the writes of the rounds (sets of writes that were submitted together) that are older than <paramref name="timeout"/>; a later
    /// outcome of those is ignored. Beside a slow round it begins another, so that the timeout of the writes that wait behind it starts to
    /// run.
    /// </summary>
    public void FailOverdue(TimeSpan timeout, string directory)
    {
        foreach (Round round in _openRounds.ToArray())
        {
            if (round.Age > timeout)
            {
                _openRounds.Remove(round);
                round.Report(WriteAnswers.Overdue(timeout, directory));
            }

            bool isSlow = round.Age > timeout / 8;
            if (isSlow)
            {
                Begin(round.Group);
            }
        }
    }

    /// <summary>
    /// Returns whether a round (a set of writes submitted together) of this group of streams is still waiting for the log. Further writes
    /// wait meanwhile, and then share one sync.
    /// </summary>
    private bool HasOpenRound(IWriteGroup group)
    {
        foreach (Round round in _openRounds)
        {
            if (round.Group == group)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// The writes of different streams that were submitted together; each has its own outcome. When the log has answered all of them, the
    /// round sends itself to the journal's actor.
    /// </summary>
    internal sealed class Round(IWriteGroup group, IActorRef journal) : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        /// <summary>The <see cref="Stopwatch"/> timestamp at which the round was created, from which its timeout counts.</summary>
        private readonly long _startedAt = Stopwatch.GetTimestamp();

        /// <summary>The round's requests to the log, one for each stream's write.</summary>
        private readonly List<StreamAppend> _appends = [];

        /// <summary>
        /// The number of the round's requests that the log has not answered yet. At 0, the round is sent to the journal's actor.
        /// </summary>
        private int _unanswered;

        /// <summary>
        /// True once the streams have been told their outcomes, so that an answer after a timeout is not reported as well.
        /// </summary>
        private bool _isReported;

        /// <summary>The group of streams from which this round's writes were taken.</summary>
        public IWriteGroup Group => group;

        /// <summary>The time since the round was created, which is compared with the journal's call timeout.</summary>
        public TimeSpan Age => Stopwatch.GetElapsedTime(_startedAt);

        /// <summary>The requests to submit to the log, one for each write of the round.</summary>
        public IReadOnlyList<Request> Requests => _appends;

        /// <summary>Adds a stream's write with its serialized events. Call it only before the round is submitted.</summary>
        public void Add(IWriteGroup.IWrite write, EventToWrite[] events)
        {
            _appends.Add(new StreamAppend(this, write, events));
            _unanswered++;
        }

        /// <summary>Tells each stream whether its write is durable. Only the first call has an effect.</summary>
        /// <param name="failure">Fails all writes, as after a timeout; null to report what the log has answered for each.</param>
        public void Report(Exception? failure)
        {
            if (_isReported)
            {
                return;
            }

            _isReported = true;
            foreach (StreamAppend append in _appends)
            {
                if ((failure ?? append.Failure) is { } cause)
                {
                    append.Write.Failed(cause, isRejected: false);
                }
                else
                {
                    append.Write.Written();
                }
            }
        }

        /// <summary>Counts one answer of the log, usually on its thread. The last answer sends this round to the journal's actor.</summary>
        private void OnAnswered()
        {
            if (Interlocked.Decrement(ref _unanswered) == 0)
            {
                journal.Tell(this, ActorRefs.NoSender);
            }
        }

        /// <summary>One stream's write as a request to the log. It keeps the outcome until the whole round is reported.</summary>
        private sealed class StreamAppend(Round round, IWriteGroup.IWrite write, EventToWrite[] events)
            : AppendRequest(write.PersistenceId, [events])
        {
            /// <summary>True once the log has completed or failed this request. Later answers are ignored.</summary>
            private bool _isAnswered;

            /// <summary>The stream's write, which is told the outcome when the round is reported.</summary>
            public IWriteGroup.IWrite Write { get; } = write;

            /// <summary>Why the log failed this request; null if it succeeded, or has not been answered yet.</summary>
            public Exception? Failure { get; private set; }

            /// <summary>Records that the stream's events are durable. The stream is told when the whole round has been answered.</summary>
            public override void Complete() => Answer(null);

            /// <summary>
            /// Records that the stream's events are not known to be durable. The stream is told when the whole round has been answered.
            /// </summary>
            public override void Fail(Exception cause) => Answer(cause);

            /// <summary>
            /// Stores the log's first answer, null for success, and counts it in the round. A second one is ignored: a
            /// <see cref="LogWriter"/> that crashes fails all the requests that it has taken, also those that it has answered.
            /// </summary>
            private void Answer(Exception? failure)
            {
                if (!_isAnswered)
                {
                    _isAnswered = true;
                    Failure = failure;
                    round.OnAnswered();
                }
            }
        }
    }
}
