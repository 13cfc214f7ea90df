using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// A caller's request through all its attempts. Its answer is a <see cref="ReadAnswer"/> for a read, and otherwise a
/// <see cref="ProposalAnswer"/>. Any thread may answer or withdraw it; the settable properties belong to the <see cref="RetryEngine"/>.
/// </summary>
internal class Call(CallKind kind, ReadOnlyMemory<byte> data = default) : ClientRequest
{
    private const int Unsent = 0;
    private const int Sent = 1;
    private const int Withdrawn = 2;

    private int _state;

    public CallKind Kind => kind;

    public bool IsRead => kind is CallKind.Query or CallKind.Barrier;

    public ReadOnlyMemory<byte> Data => data;

    /// <summary>See <see cref="ProposeOptions.Key"/>.</summary>
    public ulong Key { get; init; }

    public ReadConsistency Consistency { get; init; }

    /// <summary>How long a member may hold it on purpose. That is added to the timeout of each attempt.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>Its caller would only start over after a timeout, so an answer that keeps arriving may outlast the deadline.</summary>
    public bool IsRepeatedOnTimeout { get; init; }

    /// <summary>It is a query that the application's code answers, which can kill a member's process.</summary>
    public bool RunsHandler { get; init; }

    /// <summary>The request of a <see cref="CallKind.Session"/> call.</summary>
    public SessionRequest? Request { get; init; }

    /// <summary>The span that its attempts belong to. They begin on other threads, where it is not the current one.</summary>
    public ActivityContext Span { get; init; }

    /// <summary>It is too large for a remote member, so it stays with the local one if there is any.</summary>
    public bool NeedsLocal { get; set; }

    /// <summary>It is a command that its sender can give an idempotency key.</summary>
    public bool MayUseKey { get; set; }

    /// <summary>Its attempts carry one idempotency key, and no serial.</summary>
    public bool UsesKey { get; set; }

    /// <summary>For its sender: the command with that key.</summary>
    public byte[]? Keyed { get; set; }

    /// <summary>The attempt that is in flight.</summary>
    public Attempt? Attempt { get; set; }

    /// <summary>For its sender: what to cancel if the call ends first.</summary>
    public IRemoteQuery? Remote { get; set; }

    /// <summary>When the latest attempt began.</summary>
    public TimeSpan SentAt { get; set; }

    public SessionSerial Serial { get; set; }

    /// <summary>An attempt that has ended may have reached a log.</summary>
    public bool IsUncertain { get; set; }

    /// <summary>The latest answer of a member, which explains a timeout.</summary>
    public object? LastAnswer { get; set; }

    public TimeSpan AttemptTimeout { get; set; }

    public TimeSpan Backoff { get; set; }

    /// <summary>Attempts since the last backoff. They are limited, because two members may each name the other as the leader.</summary>
    public int Hops { get; set; }

    /// <summary>Consecutive attempts without an answer.</summary>
    public int Silences { get; set; }

    /// <summary>Null until a member has refused this read for good. Then the members that were asked, with their refusals.</summary>
    public Dictionary<Address, ReadFailed?>? Excluded { get; set; }

    /// <summary>
    /// For <see cref="RunsHandler"/>: the members that may have started it and have given no result, each with whether its connection was
    /// lost afterwards. Null while there is none.
    /// </summary>
    public Dictionary<Address, bool>? Unfinished { get; set; }

    /// <summary>Its position in the order of arrival.</summary>
    public long Ticket { get; set; }

    /// <summary>Its entry in whichever list of the <see cref="CommandQueue"/> holds it.</summary>
    public LinkedListNode<Call> Node => field ??= new(this);

    /// <summary>Precedes every attempt. False if the caller has withdrawn the call.</summary>
    public bool TrySend() => Interlocked.CompareExchange(ref _state, Sent, Unsent) != Withdrawn;

    /// <summary>True if no attempt was made; then none will be.</summary>
    public bool TryWithdraw() => Interlocked.CompareExchange(ref _state, Withdrawn, Unsent) != Sent;

    public void Answer(object answer)
    {
        if (Claim())
        {
            Remote?.Cancel();
            Deliver(answer);
        }
    }

    /// <summary>For a call that no engine will finish. Only the engine knows what became of the attempts, if there were any.</summary>
    public override void Abandon(string reason, RefusalCode code) => Answer(
        IsRead ? PendingRead.Refusal(reason, code, NodeId.None)
        : TryWithdraw() ? new ProposalRefused(code, reason)
        : new OutcomeUnknown(reason));

    public override void TimeOut() => Abandon("the request timed out", RefusalCode.Cancelled);

    public override void Overload(string reason) => Answer(OverloadAnswer(reason));

    public object OverloadAnswer(string reason) => IsRead ? new ReadFailed(reason, NodeId.None, CanRetry: true) : new Overloaded(reason);

    protected virtual void Deliver(object answer)
    {
    }
}
