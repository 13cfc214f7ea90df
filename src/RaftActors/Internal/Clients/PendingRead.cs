using Akka.Actor;

namespace RaftActors.Internal.Clients;

/// <summary>A read and the client that waits for its answer.</summary>
internal abstract class PendingRead(ReadOnlyMemory<byte> request, bool isBarrier, ReadConsistency consistency) : ClientRequest
{
    private volatile bool _hasStarted;

    public ReadOnlyMemory<byte> Request { get; } = request;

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
    public bool IsRunning => _hasStarted && !IsCallerGone;

    /// <summary>Precedes the query. False if it must not run. A query that moves to another thread may ask again.</summary>
    public bool TryStart() => !IsCallerGone && (_hasStarted = true);

    /// <summary>For any thread. The first answer counts.</summary>
    public void Answer(ReadAnswer answer)
    {
        if (Claim())
        {
            NoteOutcome(answer as ReadFailed);
            Deliver(answer);
        }
    }

    /// <summary>The same in two steps when its client awaits it here: <see cref="ClientRequest.DeliverLater"/> is the second.</summary>
    public void AnswerForLater(ReadAnswer answer)
    {
        if (!IsAwaited)
        {
            Answer(answer);
        }
        else if (Claim())
        {
            NoteOutcome(answer as ReadFailed);
            Later = answer;
        }
    }

    /// <summary>What its client will be told.</summary>
    protected ReadAnswer? Later { get; private set; }

    public static ReadFailed Refusal(string reason, RefusalCode code, NodeId leader) =>
        new(reason, leader, CanRetry: code is not (RefusalCode.StreamFailed or RefusalCode.StateMachineFailed));

    public override void Abandon(string reason, RefusalCode code) =>
        Answer(IsMemberRetrying ? new ReadFailed(reason, LastLeader, CanRetry: true) : Refusal(reason, code, LastLeader));

    public override void TimeOut() => Answer(new ReadFailed(
        _hasStarted ? "the query timed out while it was running" : LastReason ?? "the read could not be confirmed in time",
        LastLeader,
        CanRetry: true));

    public override void Overload(string reason) => Answer(new ReadFailed(reason, NodeId.None, CanRetry: true));

    protected abstract void Deliver(ReadAnswer answer);

    protected override FailureStreak StreakIn(CallOutcomes outcomes) => outcomes.Reads(Consistency);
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
            _client.Complete(answer, here: true);
        }
    }

    protected override void Deliver(ReadAnswer answer) => _client.Complete(answer, here: false);
}

/// <summary>Asked by an actor with a message.</summary>
internal sealed class ActorRead(Query query, IActorRef replyTo, IActorRef self) : ForeignRead(query.Request, query.Consistency)
{
    protected override void Reply(ReadAnswer answer) => replyTo.Tell(answer, self);
}
