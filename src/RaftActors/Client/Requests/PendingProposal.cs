using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>A proposal and the client that waits for its outcome.</summary>
internal abstract class PendingProposal(ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, bool forward) : ClientRequest, IProposalResult
{
    private const int Queued = 0;
    private const int Taken = 1;
    private const int Withdrawn = 2;

    private static readonly TimeSpan ProlongBy = TimeSpan.FromMilliseconds(200);

    private int _place;
    private volatile bool _cancelled;
    private volatile bool _isCommitted;
    private bool _isDue;
    private bool _isDeliveredLater;
    private ProposalMeasure? _measure;
    private ReadOnlyMemory<byte> _result;
    private LogIndex _index;
    private Term _term;

    public ReadOnlyMemory<byte> Data { get; set; } = data;

    public ulong Key { get; private set; } = key;

    public Term ExpectedTerm { get; private set; } = expectedTerm;

    public bool Forward { get; private set; } = forward;

    /// <summary>What kind of entry it becomes: a user's, or one about sessions.</summary>
    public EntryKind Kind { get; init; }

    /// <summary>An operator's change. This mark is never forwarded, so only the leader's own node can make one.</summary>
    public bool IsOfOperator { get; init; }

    /// <summary>For an attempt that would be repeated after its deadline: when its caller stops waiting.</summary>
    public TimeSpan RunDeadline { get; init; }

    /// <summary>The client session, and the number of the command within it; 0 without one.</summary>
    public SessionSerial Session { get; set; }

    /// <summary>The span that writes of it belong to; nothing when it is not traced.</summary>
    public virtual ActivityContext Trace => _measure?.Trace ?? default;

    /// <summary>What it is a part of, where the thread that hands it over does not know that.</summary>
    protected virtual ActivityContext Caller => default;

    /// <summary>Grows each time that it is used again.</summary>
    public virtual int Life => 0;

    /// <summary>The state machine has answered it, and it never waited anywhere but in its batch: nobody holds it longer than the batch.</summary>
    public bool WentStraight => _isCommitted && StalledSince is null && !ConcernsSession;

    public bool ConcernsSession => Kind == EntryKind.Session || Session.Session != 0;

    /// <summary>The state machine has answered it, so the answer is given on the state machine's thread. Nobody else has the right to have clients' code run on his.</summary>
    protected bool MayContinueInline => _isCommitted && (ContinuesInline || _isDeliveredLater);

    /// <summary>Its client wishes to go on before the state machine does.</summary>
    public bool ContinuesInline { get; private set; }

    /// <summary>
    /// The member can recognize its entry in the log. So it finds out the outcome when a leader fails, and proposes it again if it was
    /// lost, until the client's time is up.
    /// </summary>
    public bool IsTracked { get; set; }

    /// <summary>Its position in the order of arrival at this member.</summary>
    public long Order { get; set; }

    /// <summary>Why the outcome of a tracked proposal is open. The client is told this if it cannot be found out.</summary>
    public ProposalAnswer? Doubt { get; set; }

    /// <summary>Since when it has been without a log to go into.</summary>
    public TimeSpan? StalledSince { get; set; }

    /// <summary>True from before the proposal reaches a log or a leader. From then on only a certain answer may say that it was not accepted.</summary>
    public bool MayBeInLog => Volatile.Read(ref _place) == Taken;

    /// <summary>To be called before the proposal goes into a log or to a leader. False when it was cancelled: then it must not go anywhere.</summary>
    public bool TryTake() => Interlocked.CompareExchange(ref _place, Taken, Queued) != Withdrawn;

    /// <summary>It is certain that no log has it. A cancellation that came too late before is in time now.</summary>
    public void PutBack()
    {
        Doubt = null;
        if (Interlocked.CompareExchange(ref _place, Queued, Taken) == Taken && _cancelled)
        {
            Cancel();
        }
    }

    /// <summary>Takes the proposal back if it waits in a queue. From any thread. True when it certainly has not been proposed and will not be; false when it takes its course.</summary>
    public bool Cancel()
    {
        _cancelled = true;
        int before = Interlocked.CompareExchange(ref _place, Withdrawn, Queued);
        if (before == Queued)
        {
            Answer(new ProposalRefused(RefusalCode.Cancelled, "it was cancelled before it was proposed"));
        }

        return before != Taken;
    }

    /// <summary>
    /// Its deadline has passed, but its entry or its result may be in the fragments that the member still exchanges. Another attempt would
    /// only queue up behind those, so this one gets more time. Only while the leader that has it still leads.
    /// </summary>
    public bool TryProlong(StreamLink link, TimeSpan now)
    {
        if (now >= RunDeadline || !MayBeInLog || Deadline != ClientDeadline
            || !(now - link.Status.FragmentAt < link.Settings.ElectionTimeoutMin))
        {
            return false;
        }

        Deadline = now + ProlongBy < RunDeadline ? now + ProlongBy : RunDeadline;
        OnStillRunning();
        return true;
    }

    /// <summary>The log has its own copy of the bytes. Only for the actor that read them: they are not guarded.</summary>
    public virtual void ReleaseData() => Data = default;

    public ProposedEntry ToEntry() => new(Kind, Data, Key, Session.Session, Session.Serial);

    public virtual void SetResult(ReadOnlyMemory<byte> result, int life) => _result = result;

    /// <summary>It is committed and applied; what the state machine replied goes along.</summary>
    public void Commit(LogIndex index, Term term)
    {
        if (Claim())
        {
            _isCommitted = true;
            _measure?.Committed();
            NoteAnswer(null);
            DeliverResult(index, term);
        }
    }

    /// <summary>Like <see cref="Commit"/>, but the client never continues on this thread, and the proposal is not used again.</summary>
    public void CommitFromNode(LogIndex index, Term term) => Answer(new ProposalCommitted(index, term, _result));

    /// <summary>A commit in two steps: from now on it counts as answered, and <see cref="DeliverLater"/> tells the client.</summary>
    public void CommitForLater(LogIndex index, Term term)
    {
        if (Claim())
        {
            _index = index;
            _term = term;
            _isDue = true;
            _isCommitted = true;
            _measure?.Committed();
            NoteAnswer(null);
        }
    }

    public override void DeliverLater()
    {
        if (_isDue)
        {
            // Before: when the client goes on, this may be another proposal already.
            _isDue = false;
            _isDeliveredLater = true;
            DeliverResult(_index, _term);
        }
    }

    /// <summary>The node does not hold it any more.</summary>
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

    public override void Abandon(string reason, RefusalCode code) =>
        Answer(MayBeInLog ? new OutcomeUnknown(reason) : new ProposalRefused(code, reason));

    public override void TimeOut() =>
        Answer(MayBeInLog ? Doubt ?? new OutcomeUnknown("the request timed out") : new NotLeader(NodeId.None, null));

    public override void Overload(string reason) => Answer(new Overloaded(reason));

    // What a peer forwards is measured there, where its client is.
    internal override void CountedBy(RequestGate gate)
    {
        base.CountedBy(gate);
        _measure = this is PeerProposal ? null : ProposalMeasure.Begin(gate.Context, Caller);
    }

    protected abstract void Deliver(ProposalAnswer answer);

    protected override FailureStreak? StreakIn(CallOutcomes outcomes) => outcomes.Writes;

    /// <summary>It was prolonged.</summary>
    protected virtual void OnStillRunning()
    {
    }

    protected virtual void DeliverCommitted(LogIndex index, Term term, ReadOnlyMemory<byte> result) => Deliver(new ProposalCommitted(index, term, result));

    private ProposalAnswer? RefusalOf(ReadOnlyMemory<byte> result) => result.Length > MaxMessageBytes
        ? PayloadLimits.OfResult(PayloadLimits.ExceedsMessage("result", result.Length, MaxMessageBytes))
        : null;

    private void DeliverResult(LogIndex index, Term term)
    {
        if (RefusalOf(_result) is { } refusal)
        {
            Deliver(refusal);
        }
        else
        {
            DeliverCommitted(index, term, _result);
        }
    }

    /// <summary>Makes it a new proposal.</summary>
    protected void Rearm(ReadOnlyMemory<byte> data, ProposeOptions options)
    {
        Data = data;
        Key = options.Key;
        ExpectedTerm = options.ExpectedTerm;
        Forward = options.Forward;
        Session = options.Session;
        ContinuesInline = options.ContinueInline;
    }

    /// <summary>Nothing of its last use is left.</summary>
    protected override void Forget()
    {
        base.Forget();
        _measure = null;
        Doubt = null;
        Data = default;
        _result = default;
        _isCommitted = false;
        _isDeliveredLater = false;
        ContinuesInline = false;
        _cancelled = false;
        Volatile.Write(ref _place, Queued);
    }

    // Keep-alives that succeed must not hide that commands fail. A proposer that forbids forwarding expects to be redirected.
    private void NoteAnswer(ProposalAnswer? failure) =>
        NoteOutcome(failure, counts: failure is null ? Kind != EntryKind.Session : Forward || failure is not NotLeader);
}

/// <summary>Proposed through a <see cref="RaftStream"/> of this process, with a copy of the client's bytes.</summary>
internal abstract class CopiedProposal() : PendingProposal(default, 0, Term.Zero, forward: true)
{
    // Back to the pool when the log has its own. When the proposal takes another course it is left to the garbage collector.
    private byte[]? _rented;

    public override void ReleaseData()
    {
        base.ReleaseData();
        if (Interlocked.Exchange(ref _rented, null) is { } copy)
        {
            ClientBytes.Return(copy);
        }
    }

    /// <summary>Makes it a new proposal, of a copy of these bytes, unless they are one that nobody else holds.</summary>
    public void Begin(ReadOnlyMemory<byte> data, ProposeOptions options, bool isCopy = false)
    {
        if (isCopy)
        {
            Rearm(data, options);
            return;
        }

        byte[] copy = ClientBytes.Rent(data.Length);
        data.Span.CopyTo(copy);
        _rented = copy;
        Rearm(copy.AsMemory(0, data.Length), options);
    }
}

/// <summary>The hot path: no ask, no temporary actor.</summary>
internal sealed class LocalProposal : CopiedProposal
{
    private readonly ClientTask<ProposalAnswer> _client;

    /// <param name="data">The bytes.</param>
    /// <param name="options">What goes along.</param>
    /// <param name="together">The client may go on together with others, on a thread of consensus.</param>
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
        // At once, on the thread that cancels: each moment that the proposal stays in the queue it may be taken.
        CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(static p => ((LocalProposal)p!).Cancel(), this);
        ProposalAnswer answer;
        try
        {
            answer = await Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            throw new ProposalCanceledException(Cancel(), cancellationToken);
        }
        finally
        {
            registration.Unregister();
        }

        return answer is ProposalRefused { Code: RefusalCode.Cancelled }
            ? throw new ProposalCanceledException(isCertainlyNotProposed: true, cancellationToken)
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

/// <summary>Forwarded by a peer. Never forwarded again: two members with different views must not play ball.</summary>
internal sealed class PeerProposal(
    ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, ulong token, IActorRef channel, ActivityContext trace)
    : PendingProposal(data, key, expectedTerm, forward: false)
{
    public override ActivityContext Trace => trace;

    /// <summary>Null if its order does not matter to the peer.</summary>
    public ProposalChain? Chain { get; init; }

    protected override void Deliver(ProposalAnswer answer)
    {
        if (ProposalChain.IsReturned(answer))
        {
            Chain?.Break();
        }

        channel.Tell(new ForwardedAnswer(token, answer), ActorRefs.NoSender);
    }
}
