namespace RaftActors.Protocol;

/// <summary>
/// The linearizable reads of a member that does not lead: it asks its leader for the read index (thesis section 6.4, end). One request is
/// in flight at a time, for all waiting reads. It is repeated with a new context (request number) until it is answered, or the reads have
/// waited for an election timeout.
/// </summary>
/// <remarks>
/// An answer to a context confirms every read that arrived before the request with that context was sent. Contexts begin at
/// a random number and are never reused, so a late answer to an earlier run of this node confirms nothing.
/// </remarks>
internal sealed class ForwardedReads
{
    private readonly RaftState _state;

    /// <summary>The reads that wait for the leader's answer, oldest first.</summary>
    private readonly Queue<Waiting> _waiting = new();

    /// <summary>
    /// The context (request number) of the latest <see cref="ReadIndexRequest"/>. It starts at a random number and only rises.
    /// </summary>
    private ulong _context;

    /// <summary>The context (request number) of the <see cref="ReadIndexRequest"/> that is in flight; 0 if there is none.</summary>
    private ulong _contextInFlight;

    /// <summary>
    /// Creates an empty queue. <paramref name="firstContext"/> is the random number after which the requests of this run are numbered, so
    /// that a late reply to an earlier run matches none of them.
    /// </summary>
    public ForwardedReads(RaftState state, ulong firstContext)
    {
        _state = state;
        _context = firstContext;
    }

    /// <summary>The number of reads that wait for the leader's answer.</summary>
    public int Count => _waiting.Count;

    /// <summary>
    /// Queues a linearizable read under the runtime's number for it, and asks the leader for a read index unless a request is in flight
    /// already. Only a request that is sent after this moment can confirm the read. It is refused if no leader is known, or too many reads
    /// wait.
    /// </summary>
    public void Enqueue(long ticket)
    {
        if (_state.Leader.IsNone)
        {
            _state.Emit(new Effect.ReadRefused(ticket, NodeId.None, "no leader is known"));
            return;
        }

        if (_waiting.Count >= _state.Options.MaxPendingReads)
        {
            _state.Emit(new Effect.ReadRefused(ticket, _state.Leader, "too many reads are waiting for confirmation"));
            return;
        }

        _waiting.Enqueue(new Waiting(ticket, _context + 1, _state.Now));
        if (_contextInFlight == 0)
        {
            SendRequest();
        }
    }

    /// <summary>
    /// Handles the leader's answer: completes or refuses the reads that arrived before the answered request was sent, and sends the next
    /// request for those that arrived later. A reply from another leader, term or run is ignored.
    /// </summary>
    public void OnReply(NodeId from, ReadIndexReply reply)
    {
        bool answersOwnRequest = from == _state.Leader && reply.Term == _state.Term && reply.Context <= _context;
        if (!answersOwnRequest)
        {
            return;
        }

        while (_waiting.TryPeek(out Waiting read) && read.FirstContext <= reply.Context)
        {
            _waiting.Dequeue();
            _state.Emit(reply.Accepted
                ? new Effect.ReadReady(read.Ticket, reply.Index)
                : new Effect.ReadRefused(read.Ticket, _state.Leader, "the leader could not confirm its leadership"));
        }

        if (reply.Context >= _contextInFlight)
        {
            _contextInFlight = 0;
            SendRequest();
        }
    }

    /// <summary>
    /// Handles the timeout of a request: the request or its answer is lost, or the leader cannot reach a quorum. Refuses the reads that
    /// have waited for the maximum election timeout, and asks again for the others.
    /// </summary>
    public void OnRetryDue()
    {
        while (_waiting.TryPeek(out Waiting read) && _state.Now - read.At >= _state.Options.ElectionTimeoutMax)
        {
            _waiting.Dequeue();
            _state.Emit(new Effect.ReadRefused(read.Ticket, _state.Leader, "the leader did not answer"));
        }

        _contextInFlight = 0;
        SendRequest();
    }

    /// <summary>Refuses all waiting reads and abandons the request in flight, for example because the leader has changed.</summary>
    public void RefuseAll(string reason)
    {
        while (_waiting.TryDequeue(out Waiting read))
        {
            _state.Emit(new Effect.ReadRefused(read.Ticket, _state.Leader, reason));
        }

        _contextInFlight = 0;
        _state.Timers.Stop(RaftTimer.ReadRetry);
    }

    /// <summary>
    /// Sends the leader one read index request for all waiting reads, and starts the retry timer. Stops that timer if no read waits.
    /// </summary>
    private void SendRequest()
    {
        if (_waiting.Count == 0)
        {
            _state.Timers.Stop(RaftTimer.ReadRetry);
            return;
        }

        _context++;
        _contextInFlight = _context;
        _state.Send(_state.Leader, new ReadIndexRequest(_state.Term, _context));
        _state.Timers.Start(RaftTimer.ReadRetry, _state.Options.ElectionTimeoutMin / 4);
    }

    /// <summary>A read that waits for the leader's answer.</summary>
    /// <param name="Ticket">The runtime's number for the read.</param>
    /// <param name="FirstContext">
    /// The first request that is sent after the read arrived. Only a reply to it or a later one confirms the read.
    /// </param>
    /// <param name="At">When the read arrived.</param>
    private readonly record struct Waiting(long Ticket, ulong FirstContext, TimeSpan At);
}
