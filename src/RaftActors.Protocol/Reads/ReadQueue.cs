namespace RaftActors.Protocol;

/// <summary>
/// The linearizable reads that wait at a leader until a quorum has confirmed its leadership (thesis section 6.4). A read first gets its
/// read index, and then waits for answers to messages that were sent after it arrived. <see cref="LeaderReads"/> drives the queue.
/// </summary>
internal sealed class ReadQueue
{
    private readonly RaftState _state;

    /// <summary>
    /// The reads that have no read index yet, oldest first. They stay here until the leader has committed an entry of its term.
    /// </summary>
    private readonly Queue<ReadRequest> _withoutIndex = new();

    /// <summary>The reads that have their read index and wait for a quorum to confirm the leadership, oldest first.</summary>
    private readonly Queue<IndexedRead> _indexed = new();

    /// <summary>
    /// The token (sequence number) of the first heartbeat in the round that the leader has sent to confirm its leadership for waiting
    /// reads; 0 if no round is in progress. The round ends when a quorum has answered that message or a later one.
    /// </summary>
    private ulong _roundToken;

    public ReadQueue(RaftState state) => _state = state;

    /// <summary>The number of reads that wait, with or without a read index.</summary>
    public int Count => _withoutIndex.Count + _indexed.Count;

    /// <summary>True if reads wait for a quorum and no confirmation round is in progress, so the leader has to send heartbeats.</summary>
    public bool NeedsRound => _indexed.Count > 0 && _roundToken == 0;

    /// <summary>
    /// Queues a linearizable read of this member's own clients. The answer repeats <paramref name="ticket"/>, the runtime's number for it.
    /// </summary>
    public void Enqueue(long ticket) => Enqueue(new ReadRequest(NodeId.None, ticket, 0, _state.Now));

    /// <summary>
    /// Queues a read index request of a follower. The reply repeats <paramref name="context"/>, the follower's number for it.
    /// </summary>
    public void Enqueue(NodeId from, ulong context) => Enqueue(new ReadRequest(from, 0, context, _state.Now));

    /// <summary>
    /// Queues a membership change that changes nothing, to be answered once a quorum has confirmed the leader. Such a change only reads the
    /// membership, and that of a deposed leader may be outdated.
    /// </summary>
    public void Enqueue(Effect.ChangeAccepted unchanged) =>
        Enqueue(new ReadRequest(NodeId.None, unchanged.Ticket, 0, _state.Now, unchanged));

    /// <summary>
    /// Gives all newly arrived reads their read index. Only a leader that has committed an entry of its term may call it.
    /// </summary>
    /// <param name="index">The commit index.</param>
    /// <param name="nextToken">The token of the leader's next message. Only answers to it or later ones confirm these reads.</param>
    public void AssignIndex(LogIndex index, ulong nextToken)
    {
        while (_withoutIndex.TryDequeue(out ReadRequest read))
        {
            _indexed.Enqueue(new IndexedRead(read, index, nextToken));
        }
    }

    /// <summary>
    /// Records that a round of heartbeats to confirm the leadership is about to be sent, beginning with this token (message sequence
    /// number). No other round starts until a quorum has answered it.
    /// </summary>
    public void BeginRound(ulong token) => _roundToken = token;

    /// <summary>
    /// Answers the reads that got their read index before the message with this token (sequence number) was sent, now that a quorum has
    /// answered it. Also ends the confirmation round if the token has reached it.
    /// </summary>
    public void Confirm(ulong token)
    {
        while (_indexed.TryPeek(out IndexedRead read) && read.Token <= token)
        {
            _indexed.Dequeue();
            Answer(read.Read, read.Index);
        }

        if (_roundToken <= token)
        {
            _roundToken = 0;
        }
    }

    /// <summary>Refuses the reads that arrived before <paramref name="since"/>, so that no client waits forever for a quorum.</summary>
    public void Expire(TimeSpan since, string reason)
    {
        while (_indexed.TryPeek(out IndexedRead read) && read.Read.At < since)
        {
            _indexed.Dequeue();
            Refuse(read.Read, reason);
        }

        while (_withoutIndex.TryPeek(out ReadRequest read) && read.At < since)
        {
            _withoutIndex.Dequeue();
            Refuse(read, reason);
        }
    }

    /// <summary>Refuses all waiting reads, for example because the leader has stepped down.</summary>
    public void RefuseAll(string reason) => Expire(TimeSpan.MaxValue, reason);

    /// <summary>Queues a read, or refuses it if <see cref="RaftOptions.MaxPendingReads"/> are waiting already.</summary>
    private void Enqueue(in ReadRequest read)
    {
        if (Count >= _state.Options.MaxPendingReads)
        {
            Refuse(read, "too many reads are waiting for confirmation");
            return;
        }

        _withoutIndex.Enqueue(read);
    }

    /// <summary>
    /// Completes a confirmed read: by a reply to the follower that forwarded it, or by an effect if it was requested on this member.
    /// </summary>
    private void Answer(in ReadRequest read, LogIndex index)
    {
        if (!read.From.IsNone)
        {
            _state.Send(read.From, new ReadIndexReply(_state.Term, read.Context, true, index));
        }
        else if (read.Unchanged is not null)
        {
            _state.Emit(read.Unchanged);
        }
        else
        {
            _state.Emit(new Effect.ReadReady(read.Ticket, index));
        }
    }

    /// <summary>
    /// Tells the requester that its read was not confirmed. That is the caller of a membership change that changes nothing, a local client,
    /// or the follower that forwarded the read.
    /// </summary>
    private void Refuse(in ReadRequest read, string reason)
    {
        if (read.Unchanged is not null)
        {
            _state.Emit(new Effect.ChangeRefused(read.Ticket, ChangeRefusal.NotLeader, reason, _state.Leader));
        }
        else if (read.From.IsNone)
        {
            _state.Emit(new Effect.ReadRefused(read.Ticket, _state.Leader, reason));
        }
        else
        {
            _state.Send(read.From, new ReadIndexReply(_state.Term, read.Context, false, LogIndex.Zero));
        }
    }

    /// <summary>A request that needs a quorum's confirmation of the leadership.</summary>
    /// <param name="From">The follower that forwarded it; <see cref="NodeId.None"/> if it was made on this member.</param>
    /// <param name="Ticket">The runtime's number for a local request.</param>
    /// <param name="Context">The follower's number for a forwarded request.</param>
    /// <param name="At">When the request arrived.</param>
    /// <param name="Unchanged">The answer to a membership change that changes nothing; null for a read.</param>
    private readonly record struct ReadRequest(
        NodeId From, long Ticket, ulong Context, TimeSpan At, Effect.ChangeAccepted? Unchanged = null);

    /// <summary>
    /// A read that has its read index, and is confirmed when a quorum has answered the message with <paramref name="Token"/> or a later
    /// one.
    /// </summary>
    private readonly record struct IndexedRead(ReadRequest Read, LogIndex Index, ulong Token);
}
