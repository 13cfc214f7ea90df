using Akka.Actor;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// An attempt on a member in another process. It travels in a batch of the <see cref="ClientLinks"/>. If a member of an earlier build
/// cannot read the request, it is repeated under the type names that the earlier build knows.
/// </summary>
internal sealed class RemoteAttempt(StreamCaller caller, Gathered<RemoteAttempt> links, Attempt attempt, in BatchedRequest request)
    : IRemoteQuery
{
    private readonly BatchedRequest _request = request;

    /// <summary>
    /// Set only on an attempt that <see cref="RepeatAsync"/> has created to repeat a request in another format. It receives the answer in
    /// place of the engine.
    /// </summary>
    private TaskCompletionSource<object?>? _repetition;

    /// <summary>The request as it is written into a batch. It is returned by reference to avoid a copy.</summary>
    public ref readonly BatchedRequest Request => ref _request;

    /// <summary>The address of the member that is asked.</summary>
    public Address Node => attempt.Member!;

    public bool IsRead => _request.Kind == BatchedKind.Query;

    /// <summary>
    /// How long the client waits for an answer: the request's timeout plus a quarter. The margin lets the member's own timeout answer
    /// arrive, which says more than silence.
    /// </summary>
    public TimeSpan Limit => _request.Timeout + TimeSpan.FromTicks(_request.Timeout.Ticks / 4);

    /// <summary>When the caller stops waiting. <see cref="OnFragment"/> may extend it while a large answer is arriving.</summary>
    public TimeSpan CallDeadline { get; private set; } = attempt.Call.Deadline;

    /// <summary>True if the call was cancelled or already has its answer.</summary>
    public bool IsCallerGone => attempt.Call.IsAnswered;

    /// <summary>
    /// True if nobody needs this attempt's answer, so that it can be cancelled. For a write, the engine needs the attempt's end even if the
    /// caller has gone, until its silence has been reported.
    /// </summary>
    public bool IsUnwanted => (IsRead || IsOverdue) && IsCallerGone;

    /// <summary>
    /// True if this is no longer the call's current attempt, for example because the engine has turned to another member.
    /// </summary>
    public bool IsReplaced => attempt.Call.Attempt != attempt;

    /// <summary>
    /// The number by which <see cref="ClientLinks"/> matches the answer; null until the attempt is sent in a batch. Setting it also records
    /// that the request may have reached the member.
    /// </summary>
    public long? Token
    {
        get;
        set
        {
            field = value;
            attempt.HasLeft = true;
        }
    }

    /// <summary>
    /// Set by <see cref="ClientLinks"/> once it has reported this attempt as timed out. A late answer is still passed on.
    /// </summary>
    public bool IsOverdue { get; set; }

    /// <summary>When <see cref="ClientLinks"/> next checks this attempt, and reports it as unanswered unless there was progress.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>
    /// The link's fragment transfers, if this request or its answer travels in fragments or waits behind some; otherwise null. While those
    /// make progress, the attempt does not count as unanswered.
    /// </summary>
    public Transfers<RequestBatch>? Transfers { get; set; }

    /// <summary>
    /// Queues this attempt for the <see cref="ClientLinks"/> actor. A query is also registered with its call, so that it is cancelled if
    /// the call ends first.
    /// </summary>
    public void Send()
    {
        attempt.Call.Remote = IsRead ? this : null;
        links.Add(this);
    }

    /// <summary>
    /// Cancels the query of a call that has ended, by queuing this attempt again: <see cref="ClientLinks"/> then finds that it
    /// <see cref="IsUnwanted"/>.
    /// </summary>
    public void Cancel() => links.Add(this);

    /// <summary>
    /// Extends <see cref="Deadline"/> because the member has reported that the request is still running: by one more timeout, at most to
    /// the caller's deadline, plus the margin in <see cref="Limit"/>.
    /// </summary>
    public void OnRunning(TimeSpan now)
    {
        attempt.Notices += IsRead ? 1 : 0;
        TimeSpan nextNoticeBy = now + _request.Timeout < CallDeadline ? now + _request.Timeout : CallDeadline;
        Deadline = nextNoticeBy + Limit - _request.Timeout;
    }

    /// <summary>
    /// Records that a fragment of the answer has arrived. If the caller would only repeat the call after a timeout, its deadline is
    /// extended, so that the transfer need not start over.
    /// </summary>
    public void OnFragment(Transfers<RequestBatch> transfers, TimeSpan now)
    {
        Transfers = transfers;
        if (attempt.Call.IsRepeatedOnTimeout && now + Limit > CallDeadline)
        {
            CallDeadline = now + Limit;
        }
    }

    /// <summary>
    /// Ends this attempt with the member's answer, or with null if none came. A refusal that may mean "unreadable format" first leads to a
    /// repetition in the format of an earlier build, and only its answer goes to the retry engine.
    /// </summary>
    public void End(object? answer)
    {
        if (attempt.Call.Remote == this && answer is not null)
        {
            attempt.Call.Remote = null;
        }

        if (MayBeUnreadable(answer))
        {
            _ = AskAgainAsync(answer!);
        }
        else
        {
            Report(answer);
        }
    }

    /// <summary>
    /// Sends the node a request without effect, to show that this connection is a client's. A node that is
    /// trying in vain to connect back to this process answers nothing until it sees that.
    /// </summary>
    public void Greet() => caller.SelectionOf(Node).Tell(new CancelProposal(0), ActorRefs.NoSender);

    /// <summary>
    /// True if the answer may mean that the member's earlier build cannot read the request, and a repetition in another format
    /// is worth trying. Such a member refuses an unreadable query just like one that has thrown; asking again is harmless in both cases.
    /// </summary>
    private bool MayBeUnreadable(object? answer)
    {
        if (_repetition is not null || IsOverdue || IsUnwanted || attempt.HasRunLong)
        {
            return false;
        }

        return _request.Kind switch
        {
            BatchedKind.Query => answer is ReadFailed { CanRetry: false },
            BatchedKind.Command => answer is ProposalRefused { Code: RefusalCode.VersionNotEffective },
            _ => false,
        };
    }

    /// <summary>
    /// Passes the answer to the engine, or to the waiting <see cref="RepeatAsync"/> if this is a repetition. An answer of the wrong type
    /// counts as none.
    /// </summary>
    private void Report(object? answer)
    {
        bool wasTakenAsRepetition = _repetition?.TrySetResult(answer) == true;
        if (!wasTakenAsRepetition)
        {
            caller.Report(attempt, IsRead ? answer as ReadAnswer : answer as ProposalAnswer);
        }
    }

    /// <summary>
    /// Sends this request to the same member again with differently encoded <paramref name="data"/>, and returns the answer. Throws a
    /// <see cref="TimeoutException"/> if none comes.
    /// </summary>
    private async Task<object> RepeatAsync(ReadOnlyMemory<byte> data)
    {
        TaskCompletionSource<object?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        new RemoteAttempt(caller, links, attempt, _request with { Data = data }) { _repetition = answer }.Send();
        return await answer.Task.ConfigureAwait(false) ?? throw new TimeoutException();
    }

    /// <summary>
    /// Repeats a request that the member has refused under the names of the finalized build, and reports the last answer. Any exception is
    /// reported as no answer.
    /// </summary>
    private async Task AskAgainAsync(object refusal)
    {
        object? answer = refusal;
        try
        {
            // Other forms are written by the application's serializers.
            await WorkScheduler.LeaveActorThread();
            if (MayBeUnreadable(refusal))
            {
                answer = await caller.Format.AskAgainAsync(_request.Data, refusal, RepeatAsync, AskWithAsync).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // A timeout, or the end of the actor system.
            answer = null;
        }

        Report(answer);
    }

    /// <summary>Sends a message to the stream's actor on the member, and waits up to <see cref="Limit"/> for its answer.</summary>
    private Task<object> AskWithAsync(object message) => caller.SelectionOf(Node).Ask<object>(message, Limit);
}
