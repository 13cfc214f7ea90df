using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>A proposal, its <see cref="State"/>, and the delivery of its answer to the client.</summary>
internal abstract class PendingProposal(ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, bool forward) : ClientRequest, IProposalResult
{
    protected static readonly ProposalRefused Cancelled = new(RefusalCode.Cancelled, "it was cancelled before it was proposed");

    private ProposalState _state;

    // Set when the state machine's thread has claimed the answer.
    private volatile bool _isApplied;

    // For an answer that DeliverLater gives: the first is set until that call, and the second from then on.
    private bool _isDue;
    private bool _isDeliveredLater;
    private ProposalMeasure? _measure;
    private ReadOnlyMemory<byte> _result;
    private LogIndex _index;
    private Term _term;

    public ref ProposalState State => ref _state;

    public ReadOnlyMemory<byte> Data { get; set; } = data;

    public ulong Key { get; protected set; } = key;

    public Term ExpectedTerm { get; protected set; } = expectedTerm;

    public bool Forward { get; protected set; } = forward;

    /// <summary>What kind of entry it becomes: a user's, or one about sessions.</summary>
    public EntryKind Kind { get; init; }

    /// <summary>An operator's change. This mark is never forwarded, so only the leader's own node can make one.</summary>
    public bool IsOfOperator { get; init; }

    /// <summary>For an attempt that would be repeated after its deadline: when its caller stops waiting.</summary>
    public TimeSpan RunDeadline { get; init; }

    /// <summary>The client session, and the number of the command within it; 0 without one.</summary>
    public SessionSerial Session { get; set; }

    /// <summary>The parent span of the proposal's log writes; default if it is not traced.</summary>
    public virtual ActivityContext Trace => _measure?.Trace ?? default;

    /// <summary>The caller's span, if that is not the current one on the submitting thread.</summary>
    protected virtual ActivityContext Caller => default;

    /// <summary>Counts how often a pooled proposal has been reused.</summary>
    public virtual int Life => 0;

    /// <summary>The state machine has answered the proposal, and only its batch has ever held it, so it may be reused.</summary>
    public bool WentStraight => _isApplied && _state.StalledSince is null && !ConcernsSession;

    public bool ConcernsSession => Kind == EntryKind.Session || Session.Session != 0;

    /// <summary>The client's continuation may run on the thread that delivers the answer. That is never the node's actor.</summary>
    protected bool MayContinueInline => _isApplied && (ContinuesInline || _isDeliveredLater);

    /// <summary>The client has asked to continue on the state machine's thread, before the next entry is applied.</summary>
    public bool ContinuesInline { get; protected set; }

    /// <summary>Its position in the order of arrival at this member.</summary>
    public long Order { get; set; }

    /// <summary>Cancels the proposal, from any thread. True if it is withdrawn; false if it may be in a log.</summary>
    public bool Cancel()
    {
        _state.Cancel();
        return AnswerIfWithdrawn();
    }

    /// <summary>Tells the client if its cancellation has taken effect. A late one does when the proposal returns from a leader.</summary>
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
    /// Extends a deadline that has passed while the member exchanges fragments, which may hold this entry or its result. Another attempt
    /// would only queue up behind them.
    /// </summary>
    public bool TryProlong(StreamLink link, TimeSpan now)
    {
        if (now >= RunDeadline || !_state.MayBeInLog || Deadline != ClientDeadline
            || !(now - link.Status.FragmentAt < link.Settings.ElectionTimeoutMin))
        {
            return false;
        }

        Deadline = now + ProlongBy < RunDeadline ? now + ProlongBy : RunDeadline;
        OnStillRunning();
        return true;
    }

    /// <summary>Drops the bytes once the log has its own copy. Only the node's actor may call this.</summary>
    public virtual void ReleaseData() => Data = default;

    public ProposedEntry ToEntry() => new(Kind, Data, Key, Session.Session, Session.Serial);

    public virtual void SetResult(ReadOnlyMemory<byte> result, int life) => _result = result;

    /// <summary>Answers that the entry is committed and applied, with the state machine's reply.</summary>
    /// <remarks>With <paramref name="isLater"/>, it counts as answered now, and <see cref="DeliverLater"/> tells the client.</remarks>
    public void Commit(LogIndex index, Term term, bool isLater = false)
    {
        if (Claim())
        {
            (_index, _term, _isDue, _isApplied) = (index, term, isLater, true);
            _measure?.Committed();
            NoteAnswer(null);
            if (!isLater)
            {
                DeliverResult();
            }
        }
    }

    /// <summary>Like <see cref="Commit"/>, but the client never continues on this thread, and the proposal is not used again.</summary>
    public void CommitFromNode(LogIndex index, Term term) => Answer(new ProposalCommitted(index, term, _result));

    public override void DeliverLater()
    {
        if (_isDue)
        {
            // The flags are set first, because the continuation may reuse this instance.
            _isDue = false;
            _isDeliveredLater = true;
            DeliverResult();
        }
    }

    /// <summary>Called when the node no longer holds a proposal that <see cref="WentStraight"/>.</summary>
    public virtual void LetGo()
    {
    }

    public void Answer(ProposalAnswer answer)
    {
        if (Claim())
        {
            _measure?.Answered(answer);
            NoteAnswer(answer is ProposalCommitted ? null : answer);
            Deliver(answer is ProposalCommitted committed ? RefusalOf(committed.Result) ?? answer : answer);
        }
    }

    public override void Abandon(string reason, RefusalCode code) => Answer(_state.AtStop(reason, code));

    public override void TimeOut() => Answer(_state.AtTimeout(new NotLeader(NodeId.None, null)));

    public override void Overload(string reason) => Answer(new Overloaded(reason));

    // What a peer forwards is measured there, where its client is.
    internal override void CountedBy(RequestGate gate)
    {
        base.CountedBy(gate);
        _measure = this is PeerProposal ? null : ProposalMeasure.Begin(gate.Context, Caller);
    }

    protected abstract void Deliver(ProposalAnswer answer);

    protected override FailureStreak? StreakIn(CallOutcomes outcomes) => outcomes.Writes;

    /// <summary>Called when the deadline was extended.</summary>
    protected virtual void OnStillRunning()
    {
    }

    protected virtual void DeliverCommitted(LogIndex index, Term term, ReadOnlyMemory<byte> result) => Deliver(new ProposalCommitted(index, term, result));

    private ProposalAnswer? RefusalOf(ReadOnlyMemory<byte> result) => result.Length > MaxMessageBytes
        ? PayloadLimits.OfResult(PayloadLimits.ExceedsMessage("result", result.Length, MaxMessageBytes))
        : null;

    private void DeliverResult()
    {
        if (RefusalOf(_result) is { } refusal)
        {
            Deliver(refusal);
        }
        else
        {
            DeliverCommitted(_index, _term, _result);
        }
    }

    /// <summary>Resets a pooled proposal for its next use.</summary>
    protected override void Forget()
    {
        base.Forget();
        _measure = null;
        _state = default;
        Data = default;
        _result = default;
        _isApplied = false;
        _isDeliveredLater = false;
    }

    // Keep-alives that succeed must not hide that commands fail. A proposer that forbids forwarding expects to be redirected.
    private void NoteAnswer(ProposalAnswer? failure) =>
        NoteOutcome(failure, counts: failure is null ? Kind != EntryKind.Session : Forward || failure is not NotLeader);
}

/// <summary>Proposed through a <see cref="RaftStream"/> of this process, with a copy of the client's bytes.</summary>
internal abstract class CopiedProposal() : PendingProposal(default, 0, Term.Zero, forward: true)
{
    // Returned to the pool when the log has its own copy. On any other path it is left to the garbage collector.
    private byte[]? _rented;

    public override void ReleaseData()
    {
        base.ReleaseData();
        if (Interlocked.Exchange(ref _rented, null) is { } copy)
        {
            ClientBytes.Return(copy);
        }
    }

    /// <summary>Sets the content of a new proposal. Copies the bytes, unless they already are a copy that nobody else holds.</summary>
    public void Begin(ReadOnlyMemory<byte> data, ProposeOptions options, bool isCopy = false)
    {
        if (!isCopy)
        {
            _rented = ClientBytes.Rent(data.Length);
            data.Span.CopyTo(_rented);
            data = _rented.AsMemory(0, data.Length);
        }

        (Data, Key, ExpectedTerm, Session) = (data, options.Key, options.ExpectedTerm, options.Session);
        (Forward, ContinuesInline) = (options.Forward, options.ContinueInline);
    }
}

/// <summary>A proposal whose client awaits a task in this process, without an ask or a temporary actor.</summary>
internal sealed class LocalProposal : CopiedProposal
{
    private readonly ClientTask<ProposalAnswer> _client;

    /// <param name="data">The bytes.</param>
    /// <param name="options">What goes along.</param>
    /// <param name="together">The client's continuation may run with those of its batch, on a consensus thread.</param>
    public LocalProposal(ReadOnlyMemory<byte> data, ProposeOptions options, bool together = false)
        : this(options, together) => Begin(data, options);

    /// <summary>A proposal that has no data until <see cref="CopiedProposal.Begin"/>.</summary>
    public LocalProposal(ProposeOptions options, bool together)
    {
        IsAwaited = together;
        _client = new ClientTask<ProposalAnswer>(together || options.ContinueInline);
    }

    public Task<ProposalAnswer> Task => _client.Task;

    public override bool IsAwaited { get; }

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

    protected override void Deliver(ProposalAnswer answer) => _client.Complete(answer, here: MayContinueInline);
}

/// <summary>Proposed by an actor with a message.</summary>
internal sealed class ActorProposal(Propose propose, IActorRef replyTo, IActorRef self)
    : ForeignProposal(propose.Data, propose.Key, propose.ExpectedTerm, propose.Forward)
{
    public IActorRef ReplyTo { get; } = replyTo;

    public ulong CancellationId { get; } = propose.CancellationId;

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
    public override ActivityContext Trace => trace;

    /// <summary>Null if its order does not matter to the peer.</summary>
    public ProposalChain? Chain { get; init; }

    protected override void Deliver(ProposalAnswer answer)
    {
        if (ProposalState.IsReturned(answer, isTracked: true))
        {
            Chain?.Break();
        }

        channel.Tell(new ForwardedAnswer(token, answer), ActorRefs.NoSender);
    }
}
