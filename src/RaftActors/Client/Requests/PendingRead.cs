using Akka.Actor;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A query or read barrier from its submission until its answer. Subclasses deliver the answer to a task, an actor or another node.
/// </summary>
internal abstract class PendingRead(ReadOnlyMemory<byte> request, bool isBarrier, ReadConsistency consistency) : ClientRequest
{
    /// <summary>The reason that a client is given if its query had started, but did not end before the deadline.</summary>
    public const string RanTooLong = "the query timed out while it was running. Make it faster, or pass a longer timeout";

    /// <summary>The value of <see cref="_stage"/> while the query has not started, and still may.</summary>
    private const int Waiting = 0;

    /// <summary>The value of <see cref="_stage"/> once the query has started to run.</summary>
    private const int Started = 1;

    /// <summary>The value of <see cref="_stage"/> if the deadline passed before the query started, so that it must not start.</summary>
    private const int Expired = 2;

    /// <summary>
    /// How often a client is told, through <see cref="OnStillRunning"/>, that its query still runs, so that it keeps waiting instead of
    /// asking another member.
    /// </summary>
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The longest timeout of a read, which is the most that a request to another node can carry. It stands for an infinite one.
    /// </summary>
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromMilliseconds(int.MaxValue);

    /// <summary>
    /// <see cref="Waiting"/>, <see cref="Started"/> or <see cref="Expired"/>. It changes atomically, because the start of the query races
    /// with its timeout on another thread.
    /// </summary>
    private int _stage;

    /// <summary>
    /// The earliest time at which the client is told again, through <see cref="OnStillRunning"/>, that its query still runs.
    /// </summary>
    private TimeSpan _nextNoticeAt;

    /// <summary>The answer to a read whose caller has stopped waiting.</summary>
    public static ReadFailed Cancelled { get; } = new("the query was cancelled", NodeId.None, CanRetry: false);

    /// <summary>The encoded query that the state machine gets; empty for a barrier.</summary>
    public ReadOnlyMemory<byte> Request { get; } = request;

    /// <summary>An operator's query, which the state machine gets in place of <see cref="Request"/>; null for an ordinary read.</summary>
    public OperatorQuery? OfOperator { get; init; }

    /// <summary>True when only the applied index matters and no query is run.</summary>
    public bool IsBarrier { get; } = isBarrier;

    /// <summary>How up to date the state has to be before the read is answered.</summary>
    public ReadConsistency Consistency { get; } = consistency;

    /// <summary>
    /// The leader that was known when this member last failed to get a read index for the read. A final failure names it to the client.
    /// </summary>
    public NodeId LastLeader { get; set; }

    /// <summary>
    /// Why the read is waiting, or why the last attempt to get its read index failed. The client is told this if it times out before its
    /// query starts.
    /// </summary>
    public string? LastReason { get; set; }

    /// <summary>
    /// True once an attempt to get the read's read index has failed, as during an election. The read then waits for another attempt, with a
    /// deadline that is shortened once so that its client learns of an outage early.
    /// </summary>
    public bool IsStalled { get; set; }

    /// <summary>
    /// True if nobody waits for the result any more: the read has timed out, or was cancelled or abandoned. Cheap and thread-safe.
    /// </summary>
    public virtual bool IsCallerGone => IsAnswered;

    /// <summary>True while the query runs, and its caller still waits for the result.</summary>
    public bool IsRunning => HasStarted && !IsCallerGone;

    /// <summary>
    /// The deadline once the query has started, if it is later than the ordinary one. That one is short, because a client can still ask
    /// another member as long as the query has not started.
    /// </summary>
    public TimeSpan RunDeadline { get; init; }

    /// <summary>
    /// True if the read is held back because it repeats a query that blocks another member. Its failure then does not count against this
    /// member's health.
    /// </summary>
    public bool IsRepetition { get; set; }

    /// <summary>True once the query has started to run. Thread-safe.</summary>
    public bool HasStarted => Volatile.Read(ref _stage) == Started;

    /// <summary>Validates a caller's timeout, which must be positive or infinite, and caps it at <see cref="LongestTimeout"/>.</summary>
    public static TimeSpan Limit(TimeSpan timeout)
    {
        if (timeout == Timeout.InfiniteTimeSpan || timeout > LongestTimeout)
        {
            return LongestTimeout;
        }

        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return timeout;
    }

    /// <summary>
    /// Marks the query as started, just before it runs. Returns false if it must not run, because it has expired or its caller has gone. A
    /// query that moves to another thread may call this again.
    /// </summary>
    public bool TryStart() => !IsCallerGone && Interlocked.CompareExchange(ref _stage, Started, Waiting) != Expired;

    /// <summary>
    /// Checks the read on the node's timer: ends it if its caller has gone or its deadline has passed, and otherwise reports periodically
    /// that its query still runs. A query that has started may run until <see cref="RunDeadline"/>.
    /// </summary>
    public override void Sweep(TimeSpan now)
    {
        if (IsCallerGone)
        {
            Answer(Cancelled);
        }
        else if (now >= Deadline && (TryExpire() || now >= RunDeadline))
        {
            TimeOut();
        }
        else if (HasStarted && now >= _nextNoticeAt)
        {
            _nextNoticeAt = now + NoticeInterval;
            OnStillRunning();
        }
    }

    /// <summary>Gives the client this answer, unless it has one already, and reports it to the member's health. Thread-safe.</summary>
    public void Answer(ReadAnswer answer)
    {
        if (Claim())
        {
            // A query that takes too long is its caller's mistake.
            bool isCallersFault = answer is not ReadCompleted && (HasStarted || IsRepetition);
            NoteOutcome(answer as ReadFailed, counts: !isCallersFault);
            Deliver(FailIfTooLarge(answer));
        }
    }

    /// <summary>
    /// Answers the read, but defers the delivery to <see cref="ClientRequest.DeliverLater"/> if the client allows that, so that the
    /// continuations of a batch can run together.
    /// </summary>
    public void AnswerForLater(ReadAnswer answer)
    {
        if (!CanDeferDelivery)
        {
            Answer(answer);
        }
        else
        {
            // The answer is stored before the claim, so a thread that sees the read as answered also finds the answer.
            DeferredAnswer = FailIfTooLarge(answer);
            if (Claim())
            {
                NoteOutcome(answer as ReadFailed);
            }
        }
    }

    /// <summary>The answer that <see cref="AnswerForLater"/> has stored for a later delivery; null if there is none.</summary>
    protected ReadAnswer? DeferredAnswer { get; private set; }

    /// <summary>Returns the failure for a query of this length in bytes if it exceeds <c>max-message-bytes</c>; otherwise null.</summary>
    public static ReadFailed? Refusal(int length, int maxMessageBytes) =>
        length > maxMessageBytes ? PayloadLimits.OfRead(PayloadLimits.ExceedsMessage("query", length, maxMessageBytes)) : null;

    /// <summary>
    /// Converts a member's refusal into the answer to a read. The client may retry, unless the stream or its state machine has failed
    /// there.
    /// </summary>
    public static ReadFailed Refusal(string reason, RefusalCode code, NodeId leader) =>
        code is RefusalCode.StreamFailed or RefusalCode.StateMachineFailed
            ? new(reason, leader, CanRetry: false) { IsMemberStopped = true }
            : new(reason, leader, CanRetry: true);

    /// <summary>
    /// Fails the read because the member stops or has failed. The client may retry after a stop, or if the member will recover by itself.
    /// </summary>
    public override void Abandon(string reason, RefusalCode code) =>
        Answer(IsMemberRetrying ? new ReadFailed(reason, LastLeader, CanRetry: true) : Refusal(reason, code, LastLeader));

    /// <summary>Fails the read because its deadline has passed, and says whether its query ran too long or why it never started.</summary>
    public override void TimeOut() => Answer(new ReadFailed(
        HasStarted ? RanTooLong : LastReason ?? "the read could not be confirmed in time",
        LastLeader,
        CanRetry: true));

    /// <summary>Fails the read because too many requests are open. The client may retry.</summary>
    public override void Overload(string reason) => Answer(new ReadFailed(reason, NodeId.None, CanRetry: true));

    /// <summary>Passes the final answer to the client.</summary>
    protected abstract void Deliver(ReadAnswer answer);

    /// <summary>Selects the health statistic for reads of this consistency.</summary>
    protected override FailureStreak StreakIn(CallOutcomes outcomes) => outcomes.Reads(Consistency);

    /// <summary>Called periodically by the node while the query runs, so that a subclass can tell its client to keep waiting.</summary>
    protected virtual void OnStillRunning()
    {
    }

    /// <summary>Keeps a query that has not started from ever starting. Returns false if it has started already.</summary>
    private bool TryExpire() => Interlocked.CompareExchange(ref _stage, Expired, Waiting) != Started;

    /// <summary>Returns the answer, or a failure in its place if the result exceeds <c>max-message-bytes</c>.</summary>
    private ReadAnswer FailIfTooLarge(ReadAnswer answer) =>
        answer is ReadCompleted { Result.Length: var bytes } && bytes > MaxMessageBytes
            ? PayloadLimits.OfRead(PayloadLimits.ExceedsMessage("answer", bytes, MaxMessageBytes))
            : answer;
}

/// <summary>A read that was made through a <see cref="RaftStream"/> of this process, and whose client awaits a task.</summary>
/// <param name="request">What the state machine gets.</param>
/// <param name="isBarrier">Whether only the applied index matters.</param>
/// <param name="consistency">How fresh the state has to be.</param>
/// <param name="canDeferDelivery">True if the continuation may run together with those of its batch, on a consensus thread.</param>
internal sealed class LocalRead(ReadOnlyMemory<byte> request, bool isBarrier, ReadConsistency consistency, bool canDeferDelivery = false)
    : PendingRead(request, isBarrier, consistency)
{
    /// <summary>Completes the task that the client awaits.</summary>
    private readonly ClientTask<ReadAnswer> _client = new(canDeferDelivery);

    /// <summary>Completes with the read's answer, unless the client has cancelled.</summary>
    public Task<ReadAnswer> Task => _client.Task;

    /// <summary>True if the client's continuation may run together with those of its batch, on the thread that delivers them.</summary>
    public override bool CanDeferDelivery => canDeferDelivery;

    /// <summary>The client's token. Once it is cancelled, the query is not started, and no answer is delivered.</summary>
    public CancellationToken Cancellation { get; set; }

    /// <summary>True if the read is answered, or its client has cancelled it.</summary>
    public override bool IsCallerGone => IsAnswered || Cancellation.IsCancellationRequested;

    /// <summary>Delivers the deferred answer, if there is one, and lets the client's continuation run on this thread.</summary>
    public override void DeliverLater()
    {
        if (DeferredAnswer is { } answer)
        {
            Complete(answer, here: true);
        }
    }

    /// <summary>
    /// Delivers the deferred answer through the thread pool if that has not happened yet, so that it does not wait for a slow query of the
    /// same batch.
    /// </summary>
    public override void EnsureDelivered()
    {
        if (DeferredAnswer is { } answer && !Task.IsCompleted)
        {
            Deliver(answer);
        }
    }

    /// <summary>Completes the client's task, with its continuation on the thread pool.</summary>
    protected override void Deliver(ReadAnswer answer) => Complete(answer, here: false);

    /// <summary>
    /// Completes the client's task, unless it has cancelled. If <paramref name="here"/> is true, the continuation may run on this thread.
    /// </summary>
    private void Complete(ReadAnswer answer, bool here)
    {
        // After a cancellation the token ends the caller's wait, and no failure must overtake that.
        if (!Cancellation.IsCancellationRequested)
        {
            _client.Complete(answer, here);
        }
    }
}

/// <summary>A read that an actor has made with a <see cref="Query"/> message, and that is answered with a message.</summary>
internal sealed class ActorRead(Query query, IActorRef replyTo, IActorRef self) : ForeignRead(query.Request, query.Consistency)
{
    /// <summary>Sends the answer to the actor that has asked.</summary>
    protected override void Reply(ReadAnswer answer) => replyTo.Tell(answer, self);
}
