using Akka.Actor;

namespace RaftActors.Internal.Client.Requests;

/// <summary>A read and the client that waits for its answer.</summary>
internal abstract class PendingRead(ReadOnlyMemory<byte> request, bool isBarrier, ReadConsistency consistency) : ClientRequest
{
    public const string RanTooLong = "the query timed out while it was running. Make it faster, or pass a longer timeout";

    private const int Waiting = 0;
    private const int Started = 1;
    private const int Expired = 2;

    private static readonly TimeSpan NoticeEvery = TimeSpan.FromMilliseconds(200);

    // The most that a request to another node can carry.
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromMilliseconds(int.MaxValue);

    private int _stage;
    private TimeSpan _noticeAt;

    public static ReadFailed Cancelled { get; } = new("the query was cancelled", NodeId.None, CanRetry: false);

    public ReadOnlyMemory<byte> Request { get; } = request;

    /// <summary>If set, the state machine gets this in place of the request.</summary>
    public OperatorQuery? OfOperator { get; init; }

    /// <summary>True when only the applied index matters and no query is run.</summary>
    public bool IsBarrier { get; } = isBarrier;

    public ReadConsistency Consistency { get; } = consistency;

    /// <summary>Who was known to lead when it last failed; goes into the final answer.</summary>
    public NodeId LastLeader { get; set; }

    public string? LastReason { get; set; }

    /// <summary>It has failed once and is being tried again.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Nobody waits for the result: it has timed out, or was cancelled or abandoned. Cheap, and for any thread.</summary>
    public virtual bool IsCallerGone => IsAnswered;

    /// <summary>Its query runs, and somebody waits for the result.</summary>
    public bool IsRunning => HasStarted && !IsCallerGone;

    /// <summary>Replaces the deadline once the query has started, if it is later. Until then, its client can still ask elsewhere.</summary>
    public TimeSpan RunDeadline { get; init; }

    /// <summary>It is held back because it repeats a query that blocks another member.</summary>
    public bool IsRepetition { get; set; }

    public bool HasStarted => Volatile.Read(ref _stage) == Started;

    /// <summary>Checks the timeout that a caller has passed, which may be infinite.</summary>
    public static TimeSpan Limit(TimeSpan timeout)
    {
        if (timeout == Timeout.InfiniteTimeSpan || timeout > LongestTimeout)
        {
            return LongestTimeout;
        }

        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return timeout;
    }

    /// <summary>Precedes the query. False if it must not run. A query that moves to another thread may ask again.</summary>
    public bool TryStart() => !IsCallerGone && Interlocked.CompareExchange(ref _stage, Started, Waiting) != Expired;

    public override void Sweep(TimeSpan now)
    {
        if (IsCallerGone)
        {
            Answer(Cancelled);
        }
        else if (now >= Deadline && (Interlocked.CompareExchange(ref _stage, Expired, Waiting) != Started || now >= RunDeadline))
        {
            TimeOut();
        }
        else if (HasStarted && now >= _noticeAt)
        {
            _noticeAt = now + NoticeEvery;
            OnStillRunning();
        }
    }

    /// <summary>For any thread. The first answer counts.</summary>
    public void Answer(ReadAnswer answer)
    {
        if (Claim())
        {
            // A query that takes too long is its caller's mistake.
            NoteOutcome(answer as ReadFailed, counts: answer is ReadCompleted || !(HasStarted || IsRepetition));
            Deliver(WithinLimit(answer));
        }
    }

    /// <summary>The same in two steps when its client awaits it here: <see cref="ClientRequest.DeliverLater"/> is the second.</summary>
    public void AnswerForLater(ReadAnswer answer)
    {
        if (!IsAwaited)
        {
            Answer(answer);
        }
        else
        {
            // In this order: whoever sees it answered finds the answer.
            Later = WithinLimit(answer);
            if (Claim())
            {
                NoteOutcome(answer as ReadFailed);
            }
        }
    }

    /// <summary>What its client will be told.</summary>
    protected ReadAnswer? Later { get; private set; }

    /// <summary>Why a member does not take a query of this length; null if it does.</summary>
    public static ReadFailed? Refusal(int length, int maxMessageBytes) =>
        length > maxMessageBytes ? PayloadLimits.OfRead(PayloadLimits.ExceedsMessage("query", length, maxMessageBytes)) : null;

    public static ReadFailed Refusal(string reason, RefusalCode code, NodeId leader) =>
        code is RefusalCode.StreamFailed or RefusalCode.StateMachineFailed
            ? new(reason, leader, CanRetry: false) { IsMemberStopped = true }
            : new(reason, leader, CanRetry: true);

    public override void Abandon(string reason, RefusalCode code) =>
        Answer(IsMemberRetrying ? new ReadFailed(reason, LastLeader, CanRetry: true) : Refusal(reason, code, LastLeader));

    public override void TimeOut() => Answer(new ReadFailed(
        HasStarted ? RanTooLong : LastReason ?? "the read could not be confirmed in time",
        LastLeader,
        CanRetry: true));

    public override void Overload(string reason) => Answer(new ReadFailed(reason, NodeId.None, CanRetry: true));

    protected abstract void Deliver(ReadAnswer answer);

    protected override FailureStreak StreakIn(CallOutcomes outcomes) => outcomes.Reads(Consistency);

    /// <summary>Called by the node again and again while the query runs.</summary>
    protected virtual void OnStillRunning()
    {
    }

    private ReadAnswer WithinLimit(ReadAnswer answer) => answer is ReadCompleted { Result.Length: var bytes } && bytes > MaxMessageBytes
        ? PayloadLimits.OfRead(PayloadLimits.ExceedsMessage("answer", bytes, MaxMessageBytes))
        : answer;
}

/// <summary>Asked through a <see cref="RaftStream"/> of this process.</summary>
/// <param name="request">What the state machine gets.</param>
/// <param name="isBarrier">Whether only the applied index matters.</param>
/// <param name="consistency">How fresh the state has to be.</param>
/// <param name="together">The client may go on together with others, on a thread of consensus.</param>
internal sealed class LocalRead(ReadOnlyMemory<byte> request, bool isBarrier, ReadConsistency consistency, bool together = false)
    : PendingRead(request, isBarrier, consistency)
{
    private readonly ClientTask<ReadAnswer> _client = new(together);

    public Task<ReadAnswer> Task => _client.Task;

    public override bool IsAwaited => together;

    public CancellationToken Cancellation { get; set; }

    public override bool IsCallerGone => IsAnswered || Cancellation.IsCancellationRequested;

    public override void DeliverLater()
    {
        if (Later is { } answer)
        {
            Complete(answer, here: true);
        }
    }

    public override void EnsureDelivered()
    {
        if (Later is { } answer && !Task.IsCompleted)
        {
            Deliver(answer);
        }
    }

    protected override void Deliver(ReadAnswer answer) => Complete(answer, here: false);

    private void Complete(ReadAnswer answer, bool here)
    {
        // Otherwise the token ends the caller's wait, and no failure must overtake it.
        if (!Cancellation.IsCancellationRequested)
        {
            _client.Complete(answer, here);
        }
    }
}

/// <summary>Asked by an actor with a message.</summary>
internal sealed class ActorRead(Query query, IActorRef replyTo, IActorRef self) : ForeignRead(query.Request, query.Consistency)
{
    protected override void Reply(ReadAnswer answer) => replyTo.Tell(answer, self);
}
