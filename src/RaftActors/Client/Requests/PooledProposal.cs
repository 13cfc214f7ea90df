using System.Runtime.ExceptionServices;
using System.Threading.Tasks.Sources;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A reusable proposal of this process, which is also the source of its client's <see cref="ValueTask{TResult}"/>. It returns to its pool
/// when both holders are done with it: the client has taken the answer, and the node has seen the state machine answer its whole batch. A
/// proposal that took any other course (parked, forwarded, timed out, refused or lost) is never reused, because somebody may still hold it.
/// </summary>
internal sealed class PooledProposal(ProposalPool pool)
    : CopiedProposal, IValueTaskSource<ProposalAnswer>, IValueTaskSource<ProposalOutcome>
{
    /// <summary>The bit in <see cref="_doneFlags"/> that says that the client has taken its answer.</summary>
    private const int ClientDone = 1;

    /// <summary>The bit in <see cref="_doneFlags"/> that says that the node no longer holds this proposal.</summary>
    private const int NodeDone = 2;

    /// <summary>
    /// The answer for a client that has cancelled too late to withdraw its proposal. <see cref="ThrowIfCancelled"/> recognizes this
    /// instance.
    /// </summary>
    private static readonly OutcomeUnknown StoppedWaiting = new("the client has stopped waiting");

    /// <summary>Keeps a late reply of the state machine from racing with the reset of this proposal for its next use.</summary>
    private readonly Lock _reuseLock = new();

    /// <summary>The reusable completion behind <see cref="Task"/> and <see cref="Outcome"/>.</summary>
    private ManualResetValueTaskSourceCore<ProposalOutcome> _completion;

    /// <summary>The registration on the client's cancellation token; valid only while <see cref="_hasToken"/> is true.</summary>
    private CancellationTokenRegistration _cancellation;

    /// <summary>
    /// True if <see cref="CancelOn"/> has registered a callback for the current use, which has to be unregistered before a reuse.
    /// </summary>
    private bool _hasToken;

    /// <summary>1 once the completion has its result, otherwise 0. It decides the race between the answer and a cancellation.</summary>
    private int _delivered;

    /// <summary>
    /// Which holders are done with the current use: <see cref="ClientDone"/> and <see cref="NodeDone"/>. With both, the proposal returns to
    /// the pool.
    /// </summary>
    private int _doneFlags;

    /// <summary>
    /// How often this instance has been reset for another proposal. A late reply of the state machine that carries an older count is
    /// ignored.
    /// </summary>
    private int _reuseCount;

    /// <summary>The proposal's answer. The client awaits either this or <see cref="Outcome"/>, exactly once.</summary>
    public ValueTask<ProposalAnswer> Task => new(this, _completion.Version);

    /// <summary>
    /// The proposal's answer as a struct, so that a committed write allocates no answer object. The client awaits either this or
    /// <see cref="Task"/>, exactly once.
    /// </summary>
    public ValueTask<ProposalOutcome> Outcome => new(this, _completion.Version);

    /// <summary>Always true: the client awaits in this process, so its continuation can run together with those of its batch.</summary>
    public override bool CanDeferDelivery => true;

    /// <summary>
    /// How often this instance has been reused. An entry remembers it, so that a late reply cannot reach the next client.
    /// </summary>
    public override int ReuseCount => Volatile.Read(ref _reuseCount);

    /// <summary>
    /// Throws the <see cref="ProposalCanceledException"/> that a client expects if this answer was caused by its cancellation; see
    /// <see cref="CancelOn"/>.
    /// </summary>
    public static void ThrowIfCancelled(ProposalAnswer answer, CancellationToken token)
    {
        if (ReferenceEquals(answer, StoppedWaiting) || answer is ProposalRefused { Code: RefusalCode.Cancelled })
        {
            throw new ProposalCanceledException(isCertainlyNotProposed: answer is ProposalRefused, token);
        }
    }

    /// <summary>
    /// Lets a token cancel the proposal. The token withdraws it while it is queued; later, it only ends the client's wait, and the proposal
    /// continues. Call this after the proposal was submitted, and before its answer is awaited.
    /// </summary>
    public void CancelOn(CancellationToken token)
    {
        if (token.CanBeCanceled)
        {
            _hasToken = true;
            _cancellation = token.UnsafeRegister(static state => ((PooledProposal)state!).OnCancelled(), this);
        }
    }

    /// <summary>
    /// Stores the state machine's reply, unless it is for an earlier use. A state machine that replies long after its call must not reach
    /// the client that has this instance by then.
    /// </summary>
    public override void SetResult(ReadOnlyMemory<byte> result, int reuseCount)
    {
        lock (_reuseLock)
        {
            if (reuseCount == _reuseCount)
            {
                base.SetResult(result, reuseCount);
            }
        }
    }

    /// <summary>Gives the awaiter of <see cref="Task"/> its answer as an object, and marks the client as done.</summary>
    ProposalAnswer IValueTaskSource<ProposalAnswer>.GetResult(short token) => GetResult(token).Answer;

    /// <summary>
    /// Gives the awaiter its outcome, and marks the client as done, which may return this proposal to the pool. A second await throws.
    /// </summary>
    public ProposalOutcome GetResult(short token)
    {
        // Throws for a token of an earlier use, and for one whose answer is not there yet.
        ProposalOutcome outcome = _completion.GetResult(token);
        if (_hasToken && !_cancellation.Unregister())
        {
            // The callback has run or is running, and the node may still deliver an answer: this instance is not used again.
            return outcome;
        }

        bool isFirstAwait = MarkDone(ClientDone);
        return isFirstAwait ? outcome : throw new InvalidOperationException("The answer to a proposal can be awaited once only.");
    }

    /// <summary>Tells the awaiter whether the answer has arrived.</summary>
    public ValueTaskSourceStatus GetStatus(short token) => _completion.GetStatus(token);

    /// <summary>Registers the awaiter's continuation, which runs when the answer arrives.</summary>
    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);

    /// <summary>Marks the node as done with this proposal. It returns to the pool once the client has taken its answer too.</summary>
    public override void OnReleasedByNode() => MarkDone(NodeDone);

    /// <summary>Completes the client's await with this answer.</summary>
    protected override void Deliver(ProposalAnswer answer) => Complete(new ProposalOutcome(answer), MayContinueInline);

    /// <summary>Completes the client's await with a committed result, without allocating an answer object.</summary>
    protected override void DeliverCommitted(LogIndex index, Term term, ReadOnlyMemory<byte> result) =>
        Complete(new ProposalOutcome(index, term, result), MayContinueInline);

    /// <summary>
    /// Handles the client's cancellation: withdraws the proposal if it is still queued, and otherwise only ends the client's wait.
    /// </summary>
    private void OnCancelled()
    {
        bool isWithdrawn = Cancel();
        if (!isWithdrawn)
        {
            Complete(new ProposalOutcome(StoppedWaiting), inline: false);
        }
    }

    /// <summary>
    /// Completes the client's await, unless that has happened already. The continuation runs on this thread if <paramref name="inline"/> is
    /// true, and otherwise on the thread pool.
    /// </summary>
    private void Complete(in ProposalOutcome outcome, bool inline)
    {
        if (Interlocked.Exchange(ref _delivered, 1) != 0)
        {
            return;
        }

        _completion.RunContinuationsAsynchronously = !inline;
        try
        {
            _completion.SetResult(outcome);
        }
        catch (Exception e) when (inline)
        {
            // The client's continuation was a bare callback, and has thrown. The exception is rethrown on the thread pool, where it ends
            // the process as it would have anyway, and is not blamed on the state machine.
            ThreadPool.UnsafeQueueUserWorkItem(static thrown => thrown.Throw(), ExceptionDispatchInfo.Capture(e), preferLocal: false);
        }
    }

    /// <summary>
    /// Records that the client or the node is done with this proposal, and returns it to the pool once both are. Returns false if that
    /// party has reported it before.
    /// </summary>
    private bool MarkDone(int party)
    {
        int before = Interlocked.Or(ref _doneFlags, party);
        bool isFirstReport = (before & party) == 0;
        bool areBothDone = (before | party) == (ClientDone | NodeDone);
        if (isFirstReport && areBothDone)
        {
            ReturnToPool();
        }

        return isFirstReport;
    }

    /// <summary>
    /// Resets this proposal and returns it to the pool. The new reuse count keeps late replies to its previous use from taking effect.
    /// </summary>
    private void ReturnToPool()
    {
        lock (_reuseLock)
        {
            _reuseCount++;
            _completion.Reset();
            _cancellation = default;
            _hasToken = false;
            _delivered = 0;
            ResetForReuse();
            Volatile.Write(ref _doneFlags, 0);
        }

        pool.Return(this);
    }
}
