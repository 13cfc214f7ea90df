namespace RaftActors.Protocol;

/// <summary>
/// Holds back the messages that must not leave before the journal has confirmed a write: votes, acknowledgements, and a candidate's vote
/// requests. The runtime does not see them until <see cref="Release"/>, so it cannot send them too early (etcd: messages after append;
/// openraft: IO ordering).
/// </summary>
/// <remarks>
/// A message that waits for an earlier write overtakes one that waits for a later write. For example, the reply to a heartbeat needs only
/// the term on disk, not the entries that are being written. Replies carry tokens, so their order does not matter.
/// </remarks>
internal sealed class DurableOutbox
{
    /// <summary>The replies that wait for the journal, ordered by the write that they need, and then by arrival.</summary>
    private readonly PriorityQueue<Held, (JournalMark Mark, long Order)> _held = new();

    /// <summary>
    /// A candidate's vote requests that wait until the write of its own term and vote is durable; null if there are none.
    /// </summary>
    private (JournalMark Needs, Effect.BeginVoteRound Round)? _round;

    /// <summary>Numbers the held replies, so that those which wait for the same write leave in the order in which they came.</summary>
    private long _order;

    /// <summary>
    /// The number of the newest journal write that is confirmed to be on disk. Messages that depend on it or an earlier write may leave.
    /// </summary>
    public JournalMark Durable { get; private set; }

    /// <summary>The number of replies that wait for the journal, plus one for a waiting vote round.</summary>
    public int Count => _held.Count + (_round is null ? 0 : 1);

    /// <summary>
    /// Holds a vote or an acknowledgement back until the journal write <paramref name="needs"/> is durable. If it is already, the message
    /// is added to the current step's <paramref name="effects"/> at once.
    /// </summary>
    internal void Hold<T>(JournalMark needs, NodeId to, T promise, List<Effect> effects)
        where T : PeerMessage, IPromise
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.AcknowledgeBeforeDurable)
        {
            needs = promise is AppendEntriesReply { Accepted: true } ? JournalMark.Zero : needs;
        }

#endif
        if (needs <= Durable)
        {
            effects.Add(CreateSend(needs, to, promise));
            return;
        }

        _order++;
        _held.Enqueue(new Held(to, promise), (needs, _order));
    }

    /// <summary>
    /// Holds a candidate's vote requests back until the write <paramref name="needs"/>, with its term and its own vote, is durable. If it
    /// is already, the round is added to the current step's <paramref name="effects"/> at once. Only one round waits at a time.
    /// </summary>
    internal void Hold(JournalMark needs, Effect.BeginVoteRound round, List<Effect> effects)
    {
        if (needs <= Durable)
        {
            effects.Add(round);
            return;
        }

        _round = (needs, round);
    }

    /// <summary>Discards the vote requests that still wait for the journal, because the member is no longer that candidate.</summary>
    internal void CancelRound() => _round = null;

    /// <summary>
    /// Discards all held messages after a forced recovery, in which the survivors of a lost majority begin a new history of the stream. The
    /// messages were meant for members of the history that this member has left.
    /// </summary>
    internal void Clear()
    {
        _held.Clear();
        _round = null;
    }

    /// <summary>
    /// Records that the journal has confirmed all writes up to <paramref name="durable"/>, and adds the messages that waited for them to
    /// <paramref name="effects"/>. Consecutive acknowledgements to the same leader in the same term are merged into one.
    /// </summary>
    internal void Release(JournalMark durable, List<Effect> effects)
    {
        if (durable > Durable)
        {
            Durable = durable;
        }

        if (_round is { } held && held.Needs <= Durable)
        {
            _round = null;
            effects.Add(held.Round);
        }

        while (TryTake(out Held first, out JournalMark needs))
        {
            PeerMessage promise = first.Promise;
            while (promise is AppendEntriesReply { Accepted: true } reply && PeekAcknowledgement(first.To, reply.Term) is { } next)
            {
                TryTake(out _, out needs);
                promise = Merge(reply, next);
            }

            effects.Add(CreateSend(needs, first.To, promise));
        }
    }

    /// <summary>
    /// Merges two acknowledgements to one leader into one, to save a message. The result has the highest indexes, and the highest token
    /// (the sequence number of the answered append), which covers all lower tokens of its term. Its status is that of the reply with that
    /// token.
    /// </summary>
    private static AppendEntriesReply Merge(AppendEntriesReply one, AppendEntriesReply other)
    {
        AppendEntriesReply newer = one.Token > other.Token ? one : other;
        return one with
        {
            Token = newer.Token,
            CurrentIndex = LogIndex.Max(one.CurrentIndex, other.CurrentIndex),
            Applied = LogIndex.Max(one.Applied, other.Applied),
            Busy = newer.Busy,
            Fitness = newer.Fitness,
            IsDiskFull = newer.IsDiskFull,
        };
    }

    /// <summary>
    /// Returns the next held message, without removing it, if its write is durable and it is an acknowledgement to this leader in this
    /// term, so that it can be merged. Returns null otherwise.
    /// </summary>
    private AppendEntriesReply? PeekAcknowledgement(NodeId leader, Term term)
    {
        if (!_held.TryPeek(out Held held, out (JournalMark Mark, long Order) key) || key.Mark > Durable)
        {
            return null;
        }

        return held.To == leader && held.Promise is AppendEntriesReply { Accepted: true } reply && reply.Term == term ? reply : null;
    }

    /// <summary>Dequeues the next held message and the write that it has waited for, if that write is durable; false otherwise.</summary>
    private bool TryTake(out Held held, out JournalMark needs)
    {
        needs = default;
        if (!_held.TryPeek(out held, out (JournalMark Mark, long Order) key) || key.Mark > Durable)
        {
            return false;
        }

        needs = key.Mark;
        _held.Dequeue();
        return true;
    }

    /// <summary>
    /// Creates the effect that sends a held message. Creating it checks once more that the write <paramref name="needs"/> is durable.
    /// </summary>
    private Effect.Send CreateSend(JournalMark needs, NodeId to, PeerMessage promise) =>
        Effect.Send.Promised(new Pass(this, needs), to, promise);

    /// <summary>A vote or an acknowledgement that waits for a journal write, and its recipient.</summary>
    private readonly record struct Held(NodeId To, PeerMessage Promise);

    /// <summary>
    /// Proof that the journal has confirmed the write that a message depends on. <see cref="Effect.Send.Promised"/> demands one, so that no
    /// code can send a vote or an acknowledgement past the outbox.
    /// </summary>
    internal readonly struct Pass
    {
        /// <summary>The outbox that knows which writes are durable; null in a default value, which fails the check.</summary>
        private readonly DurableOutbox? _outbox;

        /// <summary>The journal write that has to be durable before the message leaves.</summary>
        private readonly JournalMark _needs;

        /// <summary>
        /// Creates the claim that <paramref name="outbox"/> has seen the write <paramref name="needs"/> confirmed. <see cref="Check"/>
        /// verifies it.
        /// </summary>
        internal Pass(DurableOutbox outbox, JournalMark needs)
        {
            _outbox = outbox;
            _needs = needs;
        }

        /// <summary>Throws unless the journal has confirmed the write that the message depends on.</summary>
        internal void Check()
        {
            if (_outbox is null || _outbox.Durable < _needs)
            {
                throw new InvalidOperationException("A promise was about to leave before the journal confirmed it.");
            }
        }
    }
}
