using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A proposal from its submission until its answer: its data, its <see cref="State"/>, and the delivery of the answer to the client.
/// Subclasses deliver it to a task, an actor or a peer.
/// </summary>
internal abstract class PendingProposal(ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, bool forward)
    : ClientRequest, IProposalResult
{
    /// <summary>The answer to a proposal that was cancelled while it was queued, and so is certainly in no log.</summary>
    protected static readonly ProposalRefused Cancelled = new(RefusalCode.Cancelled, "it was cancelled before it was proposed");

    /// <summary>The proposal's phase, such as waiting, forwarded or in the log. It is a mutable struct, and must not be copied.</summary>
    private ProposalState _state;

    /// <summary>
    /// True once the state machine's thread has claimed the answer, because the entry was applied on this member. Only then may the
    /// client's continuation run inline, or a pooled proposal be reused.
    /// </summary>
    private volatile bool _isApplied;

    /// <summary>
    /// True while the result is decided but held back, so that the continuations of a batch's clients can run together: from
    /// <see cref="Commit"/> until <see cref="DeliverLater"/>.
    /// </summary>
    private bool _isDeliveryDeferred;

    /// <summary>
    /// True from when <see cref="DeliverLater"/> delivers a result that was held back to go out with the others of its batch. That thread
    /// is meant for clients' code, so the client's continuation may then run on it.
    /// </summary>
    private bool _isDeliveredLater;

    /// <summary>Records the proposal's metrics and trace span; null if it is not measured here.</summary>
    private ProposalMeasure? _measure;

    /// <summary>The state machine's reply; empty until it gives one.</summary>
    private ReadOnlyMemory<byte> _result;

    /// <summary>The log index of the committed entry, kept from <see cref="Commit"/> until the result is delivered.</summary>
    private LogIndex _index;

    /// <summary>The term of the committed entry, kept from <see cref="Commit"/> until the result is delivered.</summary>
    private Term _term;

    /// <summary>The proposal's phase and its transitions. It is returned by reference, because it is a mutable struct.</summary>
    public ref ProposalState State => ref _state;

    /// <summary>The bytes of the command; empty after <see cref="ReleaseData"/>.</summary>
    public ReadOnlyMemory<byte> Data { get; set; } = data;

    /// <summary>The proposer's number that is stored with the entry, and comes back in callbacks; 0 for none.</summary>
    public ulong Key { get; protected set; } = key;

    /// <summary>If not zero, the proposal is refused unless the leader's term is this one.</summary>
    public Term ExpectedTerm { get; protected set; } = expectedTerm;

    /// <summary>
    /// True if a member that does not lead forwards the proposal to the leader; false if it answers <see cref="NotLeader"/>.
    /// </summary>
    public bool Forward { get; protected set; } = forward;

    /// <summary>The kind of log entry that the proposal becomes: the application's command, or a control entry about sessions.</summary>
    public EntryKind Kind { get; init; }

    /// <summary>
    /// True for an operator's change of the state. The flag is never forwarded, so only the leader's own node can propose one.
    /// </summary>
    public bool IsOfOperator { get; init; }

    /// <summary>
    /// For one attempt of a client that retries: when its caller stops waiting, which limits how far <see cref="TryProlong"/> extends the
    /// attempt. Zero for other proposals.
    /// </summary>
    public TimeSpan RunDeadline { get; init; }

    /// <summary>The run of a job of this stream that has made the proposal; null for any other proposal.</summary>
    public JobRun? Job { get; set; }

    /// <summary>The client session, and the number of the command within it; 0 without one.</summary>
    public SessionSerial Session { get; set; }

    /// <summary>The parent span of the proposal's log writes; default if it is not traced.</summary>
    public virtual ActivityContext Trace => _measure?.Trace ?? default;

    /// <summary>The caller's trace span, if that is not the current one on the submitting thread; otherwise default.</summary>
    protected virtual ActivityContext Caller => default;

    /// <summary>How often a pooled proposal has been reused; always 0 for other proposals.</summary>
    public virtual int ReuseCount => 0;

    /// <summary>
    /// True if the proposal went straight into the log and was answered by the state machine, without waiting for a leader or using a
    /// session. Only its batch has held it then, so it may be reused.
    /// </summary>
    public bool IsReusable => _isApplied && _state.StalledSince is null && !ConcernsSession;

    /// <summary>True if the proposal is a session's command, or a control entry that opens, keeps alive or closes a session.</summary>
    public bool ConcernsSession => Kind == EntryKind.Session || Session.Session != 0;

    /// <summary>
    /// True if the client's continuation may run on the thread that delivers the answer. That holds only for a result from the state
    /// machine, and never on the node's actor.
    /// </summary>
    protected bool MayContinueInline => _isApplied && (ContinuesInline || _isDeliveredLater);

    /// <summary>
    /// True if the client has asked that its continuation runs on the state machine's thread, right after its entry's batch is applied and
    /// before the state machine continues.
    /// </summary>
    public bool ContinuesInline { get; protected set; }

    /// <summary>
    /// The proposal's position in the order of arrival at this member. A lost proposal is not retried once one with a higher number is
    /// committed, because it would be applied out of order.
    /// </summary>
    public long Order { get; set; }

    /// <summary>Cancels the proposal, from any thread. True if it is withdrawn; false if it may be in a log.</summary>
    public bool Cancel()
    {
        _state.Cancel();
        return AnswerIfWithdrawn();
    }

    /// <summary>
    /// Answers the client with "cancelled" if its cancellation has taken effect, and returns whether it has. A cancellation after the
    /// proposal was forwarded takes effect only if the leader sends it back without appending it.
    /// </summary>
    public bool AnswerIfWithdrawn()
    {
        bool isWithdrawn = _state.Phase == ProposalPhase.Withdrawn;
        if (isWithdrawn)
        {
            Answer(Cancelled);
        }

        return isWithdrawn;
    }

    /// <summary>
    /// Extends a deadline that has passed while the member exchanges fragments of large messages, which may hold this entry or its result.
    /// Another attempt would only queue up behind them. Returns true if it was extended, which it is only for a retrying client's attempt
    /// that may be in a log, and at most until that client stops waiting.
    /// </summary>
    public bool TryProlong(StreamLink link, TimeSpan now)
    {
        bool mayBeExtended = now < RunDeadline && _state.MayBeInLog && Deadline == ClientDeadline;
        if (!mayBeExtended)
        {
            return false;
        }

        bool areFragmentsFlowing = now - link.Status.FragmentAt < link.Settings.ElectionTimeoutMin;
        if (!areFragmentsFlowing)
        {
            return false;
        }

        Deadline = now + DeadlineExtension < RunDeadline ? now + DeadlineExtension : RunDeadline;
        OnStillRunning();
        return true;
    }

    /// <summary>Drops the bytes once the log has its own copy. Only the node's actor may call this.</summary>
    public virtual void ReleaseData() => Data = default;

    /// <summary>Returns the entry that the core appends to the log for this proposal.</summary>
    public ProposedEntry ToEntry() => new(Kind, Data, Key, Session.Session, Session.Serial);

    /// <summary>Stores the state machine's reply, which the client gets when the proposal is answered as committed.</summary>
    public virtual void SetResult(ReadOnlyMemory<byte> result, int reuseCount) => _result = result;

    /// <summary>
    /// Answers that the entry is committed and applied, with the state machine's reply. Does nothing if the proposal has an answer already,
    /// such as a timeout.
    /// </summary>
    /// <remarks>With <paramref name="isDeferred"/>, it counts as answered now, and <see cref="DeliverLater"/> tells the client.</remarks>
    public void Commit(LogIndex index, Term term, bool isDeferred = false)
    {
        if (Claim())
        {
            _index = index;
            _term = term;
            _isDeliveryDeferred = isDeferred;
            _isApplied = true;
            _measure?.Committed();
            NoteAnswer(null);
            if (!isDeferred)
            {
                DeliverResult();
            }
        }
    }

    /// <summary>
    /// Answers that the entry is committed and applied, from the node's actor. Unlike with <see cref="Commit"/>, the client's continuation
    /// never runs on this thread, and the proposal is not reused.
    /// </summary>
    public void CommitFromNode(LogIndex index, Term term) => Answer(new ProposalCommitted(index, term, _result));

    /// <summary>
    /// Delivers the result that <see cref="Commit"/> has deferred, if it has. The client's continuation may run on this thread.
    /// </summary>
    public override void DeliverLater()
    {
        if (_isDeliveryDeferred)
        {
            // The flags are set first, because the continuation may reuse this instance.
            _isDeliveryDeferred = false;
            _isDeliveredLater = true;
            DeliverResult();
        }
    }

    /// <summary>
    /// Called when the node no longer holds a proposal that <see cref="IsReusable"/>, so that a pooled one can be reused.
    /// </summary>
    public virtual void OnReleasedByNode()
    {
    }

    /// <summary>
    /// Gives the client this answer, unless it has one already, and records it in the metrics and the health. A result that is too large
    /// becomes a refusal. Thread-safe.
    /// </summary>
    public void Answer(ProposalAnswer answer)
    {
        if (Claim())
        {
            _measure?.Answered(answer);
            NoteAnswer(answer is ProposalCommitted ? null : answer);
            ProposalAnswer? refusal = answer is ProposalCommitted committed ? RefusalIfTooLarge(committed.Result) : null;
            Deliver(refusal ?? answer);
        }
    }

    /// <summary>
    /// Answers because the member stops or fails: with a refusal if the proposal is certainly in no log, and otherwise with "outcome
    /// unknown".
    /// </summary>
    public override void Abandon(string reason, RefusalCode code) => Answer(_state.AtStop(reason, code));

    /// <summary>
    /// Answers because the deadline has passed: with <see cref="NotLeader"/> if the proposal is certainly in no log, and otherwise with an
    /// answer that leaves its outcome open.
    /// </summary>
    public override void TimeOut() => Answer(_state.AtTimeout(new NotLeader(NodeId.None, null)));

    /// <summary>Refuses the proposal with <see cref="Overloaded"/>, because too many requests are open.</summary>
    public override void Overload(string reason) => Answer(new Overloaded(reason));

    /// <summary>
    /// Records the gate that counts the proposal, and starts its metrics and trace. A proposal that a peer has forwarded is measured on
    /// that peer, where its client is.
    /// </summary>
    internal override void CountedBy(RequestGate gate)
    {
        base.CountedBy(gate);
        _measure = this is PeerProposal ? null : ProposalMeasure.Begin(gate.Context, Caller);
    }

    /// <summary>Passes the final answer to the client. Called exactly once for each proposal.</summary>
    protected abstract void Deliver(ProposalAnswer answer);

    /// <summary>Selects the health statistic of writes, in which every proposal counts.</summary>
    protected override FailureStreak? StreakIn(CallOutcomes outcomes) => outcomes.Writes;

    /// <summary>
    /// Called when <see cref="TryProlong"/> has extended the deadline, so that a subclass can tell its client to keep waiting.
    /// </summary>
    protected virtual void OnStillRunning()
    {
    }

    /// <summary>Passes a committed result to the client. A pooled proposal overrides this to avoid allocating the answer.</summary>
    protected virtual void DeliverCommitted(LogIndex index, Term term, ReadOnlyMemory<byte> result) =>
        Deliver(new ProposalCommitted(index, term, result));

    /// <summary>
    /// Returns the refusal that replaces a result above <c>max-message-bytes</c>, and says that the command was applied. Null if the result
    /// fits.
    /// </summary>
    private ProposalAnswer? RefusalIfTooLarge(ReadOnlyMemory<byte> result) => result.Length > MaxMessageBytes
        ? PayloadLimits.OfResult(PayloadLimits.ExceedsMessage("result", result.Length, MaxMessageBytes))
        : null;

    /// <summary>Passes the state machine's reply to the client, or a refusal if it is too large.</summary>
    private void DeliverResult()
    {
        if (RefusalIfTooLarge(_result) is { } refusal)
        {
            Deliver(refusal);
        }
        else
        {
            DeliverCommitted(_index, _term, _result);
        }
    }

    /// <summary>Resets a pooled proposal for its next use.</summary>
    protected override void ResetForReuse()
    {
        base.ResetForReuse();
        _measure = null;
        Job = null;
        _state = default;
        Data = default;
        _result = default;
        _isApplied = false;
        _isDeliveredLater = false;
    }

    /// <summary>
    /// Reports an answer to the member's health; null stands for a success. Two answers do not count: successful session keep-alives must
    /// not hide that commands fail, and a proposer that forbids forwarding expects to be redirected. A job's run learns of every answer.
    /// </summary>
    private void NoteAnswer(ProposalAnswer? failure)
    {
        Job?.OnAnswered(failure);
        bool isSessionControlSuccess = failure is null && Kind == EntryKind.Session;
        bool isExpectedRedirect = failure is NotLeader && !Forward;
        NoteOutcome(failure, counts: !isSessionControlSuccess && !isExpectedRedirect);
    }
}

/// <summary>
/// A proposal that was made through a <see cref="RaftStream"/> of this process. It has its own copy of the client's bytes.
/// </summary>
internal abstract class CopiedProposal() : PendingProposal(default, 0, Term.Zero, forward: true)
{
    /// <summary>
    /// The pooled array that holds the copy of the client's bytes; null if there is none. It returns to the pool when the log has its own
    /// copy. On any other path it is left to the garbage collector.
    /// </summary>
    private byte[]? _rented;

    /// <summary>Drops the bytes, and returns their array to the pool, because the log has its own copy now.</summary>
    public override void ReleaseData()
    {
        base.ReleaseData();
        if (Interlocked.Exchange(ref _rented, null) is { } copy)
        {
            ClientBytes.Return(copy);
        }
    }

    /// <summary>
    /// Sets the content of a new proposal. Copies the bytes, so that the client may reuse its buffer, unless <paramref name="isCopy"/> says
    /// that nobody else holds them.
    /// </summary>
    public void Begin(ReadOnlyMemory<byte> data, ProposeOptions options, bool isCopy = false)
    {
        if (!isCopy)
        {
            _rented = ClientBytes.Rent(data.Length);
            data.Span.CopyTo(_rented);
            data = _rented.AsMemory(0, data.Length);
        }

        Data = data;
        Key = options.Key;
        ExpectedTerm = options.ExpectedTerm;
        Session = options.Session;
        Forward = options.Forward;
        ContinuesInline = options.ContinueInline;
    }
}

/// <summary>A proposal whose client awaits a task in this process, without an ask or a temporary actor.</summary>
internal sealed class LocalProposal : CopiedProposal
{
    /// <summary>Completes the task that the client awaits.</summary>
    private readonly ClientTask<ProposalAnswer> _client;

    /// <summary>Creates a proposal with a copy of these bytes.</summary>
    /// <param name="data">The bytes.</param>
    /// <param name="options">The proposal's key, expected term, session and other options.</param>
    /// <param name="canDeferDelivery">True if the continuation may run with those of its batch, on a consensus thread.</param>
    public LocalProposal(ReadOnlyMemory<byte> data, ProposeOptions options, bool canDeferDelivery = false)
        : this(options, canDeferDelivery) => Begin(data, options);

    /// <summary>Creates a proposal that has no data until <see cref="CopiedProposal.Begin"/> is called.</summary>
    public LocalProposal(ProposeOptions options, bool canDeferDelivery)
    {
        CanDeferDelivery = canDeferDelivery;
        _client = new ClientTask<ProposalAnswer>(canDeferDelivery || options.ContinueInline);
    }

    /// <summary>Completes with the proposal's answer.</summary>
    public Task<ProposalAnswer> Task => _client.Task;

    /// <summary>True if the client's continuation may run together with those of its batch, on the thread that delivers them.</summary>
    public override bool CanDeferDelivery { get; }

    /// <summary>
    /// Waits for the answer with a cancellation token. A cancellation withdraws the proposal if it is still queued, and throws a
    /// <see cref="ProposalCanceledException"/> that says whether it did.
    /// </summary>
    public async Task<ProposalAnswer> WaitAsync(CancellationToken cancellationToken)
    {
        // Withdraws the proposal at once, on the cancelling thread, because the node may take it from the queue at any moment.
        CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(static p => ((LocalProposal)p!).Cancel(), this);
        Task<ProposalAnswer> waiting = Task.WaitAsync(cancellationToken);
        await ((Task)waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        registration.Unregister();
        ProposalAnswer answer = waiting.IsCanceled ? Cancelled : await waiting.ConfigureAwait(false);
        return answer is ProposalRefused { Code: RefusalCode.Cancelled }
            ? throw new ProposalCanceledException(isCertainlyNotProposed: Cancel(), cancellationToken)
            : answer;
    }

    /// <summary>
    /// Completes the client's task. Its continuation runs on this thread only if <see cref="PendingProposal.MayContinueInline"/> allows it.
    /// </summary>
    protected override void Deliver(ProposalAnswer answer) => _client.Complete(answer, here: MayContinueInline);
}

/// <summary>A proposal that an actor has made with a <see cref="Propose"/> message, and that is answered with a message.</summary>
internal sealed class ActorProposal(Propose propose, IActorRef replyTo, IActorRef self)
    : ForeignProposal(propose.Data, propose.Key, propose.ExpectedTerm, propose.Forward)
{
    /// <summary>The actor that gets the answer.</summary>
    public IActorRef ReplyTo { get; } = replyTo;

    /// <summary>The ID by which the sender can cancel the proposal; 0 if it cannot.</summary>
    public ulong CancellationId { get; } = propose.CancellationId;

    /// <summary>
    /// Sends the answer to the proposer. For a proposal that could be cancelled, it also tells the stream's actor to forget it.
    /// </summary>
    protected override void Reply(ProposalAnswer answer)
    {
        ReplyTo.Tell(answer, self);
        if (CancellationId != 0)
        {
            self.Tell(new ProposalDone(this), ActorRefs.NoSender);
        }
    }
}

/// <summary>A proposal that a peer has forwarded. It is never forwarded again, or two members could pass it back and forth.</summary>
internal sealed class PeerProposal(
    ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, ulong token, IActorRef channel, ActivityContext trace)
    : PendingProposal(data, key, expectedTerm, forward: false)
{
    /// <summary>The trace span that the peer has sent along with the proposal.</summary>
    public override ActivityContext Trace => trace;

    /// <summary>
    /// Links the proposal to the peer's others that must enter the log in their order; null if its order does not matter. If the leader
    /// sends one of them back for another attempt, it sends the later ones back too.
    /// </summary>
    public ProposalChain? Chain { get; init; }

    /// <summary>
    /// Sends the answer back to the peer. If the proposal is returned for another attempt, its chain is broken, so that the peer's later
    /// proposals cannot overtake it.
    /// </summary>
    protected override void Deliver(ProposalAnswer answer)
    {
        if (ProposalState.IsReturned(answer, isTracked: true))
        {
            Chain?.Break();
        }

        channel.Tell(new ForwardedAnswer(token, answer), ActorRefs.NoSender);
    }
}
