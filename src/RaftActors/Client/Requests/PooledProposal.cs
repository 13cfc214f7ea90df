using System.Runtime.ExceptionServices;
using System.Threading.Tasks.Sources;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A proposal of this process that is used again. It goes back to its pool when both are done with it: the client, who has taken the answer, and the node, whose state machine has answered
/// every proposal of the batch it was in. Whatever took another course than straight into the log and through the state machine (parked, forwarded, timed out, refused, lost) is never used
/// again: somebody may still hold it.
/// </summary>
internal sealed class PooledProposal(ProposalPool pool) : CopiedProposal, IValueTaskSource<ProposalAnswer>, IValueTaskSource<ProposalOutcome>
{
    private const int ClientDone = 1;
    private const int NodeDone = 2;

    private static readonly OutcomeUnknown NotAwaited = new("the client has stopped waiting");

    private readonly Lock _guard = new();

    private ManualResetValueTaskSourceCore<ProposalOutcome> _completion;
    private CancellationTokenRegistration _cancellation;
    private bool _hasToken;
    private int _delivered;
    private int _done;
    private int _life;

    /// <summary>To be awaited once; either this or <see cref="Outcome"/>.</summary>
    public ValueTask<ProposalAnswer> Task => new(this, _completion.Version);

    /// <summary>The same without an object for the answer.</summary>
    public ValueTask<ProposalOutcome> Outcome => new(this, _completion.Version);

    public override bool IsAwaited => true;

    public override int Life => Volatile.Read(ref _life);

    /// <summary>Turns the answers that <see cref="CancelOn"/> causes into the exception that a client expects.</summary>
    public static void ThrowIfCancelled(ProposalAnswer answer, CancellationToken token)
    {
        if (ReferenceEquals(answer, NotAwaited) || answer is ProposalRefused { Code: RefusalCode.Cancelled })
        {
            throw new ProposalCanceledException(isCertainlyNotProposed: answer is ProposalRefused, token);
        }
    }

    /// <summary>
    /// The token withdraws the proposal while it is queued. Later, it only ends the client's wait, and the proposal takes its course.
    /// To be called after the proposal was submitted, and before its answer is awaited.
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
    /// A state machine that replies when its call is long over must not reply to the client that has this proposal by then.
    /// </summary>
    public override void SetResult(ReadOnlyMemory<byte> result, int life)
    {
        lock (_guard)
        {
            if (life == _life)
            {
                base.SetResult(result, life);
            }
        }
    }

    ProposalAnswer IValueTaskSource<ProposalAnswer>.GetResult(short token) => GetResult(token).Answer;

    public ProposalOutcome GetResult(short token)
    {
        // Throws for a token of an earlier life, and for one whose answer is not there yet.
        ProposalOutcome outcome = _completion.GetResult(token);
        if (_hasToken && !_cancellation.Unregister())
        {
            // The callback has run or is running, and the node may still deliver an answer: this instance is not used again.
            return outcome;
        }

        return Done(ClientDone) ? outcome : throw new InvalidOperationException("The answer to a proposal can be awaited once only.");
    }

    public ValueTaskSourceStatus GetStatus(short token) => _completion.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);

    public override void LetGo() => Done(NodeDone);

    protected override void Deliver(ProposalAnswer answer) => Complete(new ProposalOutcome(answer), MayContinueInline);

    protected override void DeliverCommitted(LogIndex index, Term term, ReadOnlyMemory<byte> result) =>
        Complete(new ProposalOutcome(index, term, result), MayContinueInline);

    private void OnCancelled()
    {
        if (!Cancel())
        {
            Complete(new ProposalOutcome(NotAwaited), inline: false);
        }
    }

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
            // Of a client that has hung a bare callback on its answer. It ends the process, as it would on the pool; the state machine has no part in it.
            ThreadPool.UnsafeQueueUserWorkItem(static thrown => thrown.Throw(), ExceptionDispatchInfo.Capture(e), preferLocal: false);
        }
    }

    // False for anyone who has said so before.
    private bool Done(int who)
    {
        int before = Interlocked.Or(ref _done, who);
        if ((before | who) == (ClientDone | NodeDone) && (before & who) == 0)
        {
            lock (_guard)
            {
                _life++;
                _completion.Reset();
                (_cancellation, _hasToken, _delivered) = (default, false, 0);
                Forget();
                Volatile.Write(ref _done, 0);
            }

            pool.Return(this);
        }

        return (before & who) == 0;
    }
}
