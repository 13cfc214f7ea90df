using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// An attempt on a member in another process. It travels in a batch of the <see cref="ClientLinks"/>, or as a message of its own, which
/// every release reads. A member of an earlier build is then asked again, under the names that it knows.
/// </summary>
internal sealed class RemoteAttempt(StreamCaller caller, Gathered<RemoteAttempt> links, Attempt attempt, in BatchedRequest request)
    : IRemoteQuery
{
    private readonly BatchedRequest _request = request;

    // For a request that is repeated in another form: takes the answer in place of the engine.
    private TaskCompletionSource<object?>? _repetition;

    public ref readonly BatchedRequest Request => ref _request;

    public Address Node => attempt.Member!;

    public bool IsRead => _request.Kind == BatchedKind.Query;

    /// <summary>The member has an answer of its own when the time is up, which says more than silence.</summary>
    public TimeSpan Limit => _request.Timeout + TimeSpan.FromTicks(_request.Timeout.Ticks / 4);

    /// <summary>When its caller stops waiting.</summary>
    public TimeSpan CallDeadline { get; private set; } = attempt.Call.Deadline;

    /// <summary>The call was cancelled, or has its answer.</summary>
    public bool IsCallerGone => attempt.Call.IsAnswered;

    /// <summary>The engine needs the end of a command's attempt even if the caller has gone.</summary>
    public bool IsUnwanted => (IsRead || IsOverdue) && IsCallerGone;

    /// <summary>The engine has turned to another member.</summary>
    public bool IsReplaced => attempt.Call.Attempt != attempt;

    /// <summary>For the links: its token, once it has left in a batch.</summary>
    public long? Token { get; set => (field, attempt.HasLeft) = (value, true); }

    /// <summary>For the links: its silence was reported, but its answer is still welcome.</summary>
    public bool IsOverdue { get; set; }

    /// <summary>For the links: when its silence begins to count.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>For the links: it or its answer travels in these fragments or waits behind them, so their progress is no silence.</summary>
    public Transfers<RequestBatch>? Transfers { get; set; }

    public void Send()
    {
        attempt.Call.Remote = IsRead ? this : null;
        links.Add(this);
    }

    /// <summary>The links look at it again, and find it unwanted.</summary>
    public void Cancel() => links.Add(this);

    /// <summary>The member says that the request is running.</summary>
    public void OnRunning(TimeSpan now)
    {
        attempt.Notices += IsRead ? 1 : 0;
        Deadline = (now + _request.Timeout < CallDeadline ? now + _request.Timeout : CallDeadline) + Limit - _request.Timeout;
    }

    /// <summary>A part of its answer has arrived.</summary>
    public void OnFragment(Transfers<RequestBatch> transfers, TimeSpan now)
    {
        Transfers = transfers;
        CallDeadline = attempt.Call.IsRepeatedOnTimeout && now + Limit > CallDeadline ? now + Limit : CallDeadline;
    }

    /// <summary>The answer to its batch; null for silence.</summary>
    public void End(object? answer)
    {
        if (attempt.Call.Remote == this && answer is not null)
        {
            attempt.Call.Remote = null;
        }

        if (MayBeUnreadable(answer))
        {
            _ = ContinueAsync(Task.FromResult(answer!));
        }
        else
        {
            Report(answer);
        }
    }

    /// <summary>
    /// The member runs an earlier release, and the request exceeds a frame. That is final only the second time: a member in this process
    /// needs no frames, and the next one may have been upgraded.
    /// </summary>
    public void EndAsTooLarge(int limit)
    {
        string why = PayloadLimits.ExceedsFrame(IsRead ? "query" : "command", _request.Data.Length, limit);
        bool isFinal = attempt.Call.NeedsLocal;
        attempt.Call.NeedsLocal = true;
        Report(IsRead
            ? new ReadFailed(why, NodeId.None, CanRetry: !isFinal)
            : new ProposalRefused(isFinal ? RefusalCode.EntryTooLarge : RefusalCode.StreamNotFound, why));
    }

    /// <summary>
    /// A request without effect, which every release reads. A node that is dialling this process back in vain answers nothing until it
    /// sees that the connection is a client's.
    /// </summary>
    public void Greet() => caller.SelectionOf(Node).Tell(new CancelProposal(0), ActorRefs.NoSender);

    public void SendAlone()
    {
        attempt.HasLeft = true;
        _ = ContinueAsync(AskAsync(_request.Data));
    }

    // An earlier build or release refuses a query that it cannot read like one that has thrown. Asking again is harmless in both cases.
    private bool MayBeUnreadable(object? answer) =>
        _repetition is null && !IsOverdue && !IsUnwanted && !attempt.HasRunLong && (_request.Kind, answer)
        is (BatchedKind.Query, ReadFailed { CanRetry: false })
        or (BatchedKind.Command, ProposalRefused { Code: RefusalCode.VersionNotEffective });

    private void Report(object? answer)
    {
        if (_repetition?.TrySetResult(answer) != true)
        {
            caller.Report(attempt, IsRead ? answer as ReadAnswer : answer as ProposalAnswer);
        }
    }

    private async Task<object> RepeatAsync(ReadOnlyMemory<byte> data)
    {
        TaskCompletionSource<object?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        new RemoteAttempt(caller, links, attempt, _request with { Data = data }) { _repetition = answer }.Send();
        return await answer.Task.ConfigureAwait(false) ?? throw new TimeoutException();
    }

    private async Task ContinueAsync(Task<object> first)
    {
        object? answer;
        try
        {
            answer = await first.ConfigureAwait(false);

            // Other forms are written by the application's serializers.
            await WorkScheduler.LeaveActorThread();
            if (MayBeUnreadable(answer))
            {
                answer = await caller.Format.AskAgainAsync(_request.Data, answer, RepeatAsync, AskWithAsync).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // A timeout, or the end of the actor system.
            answer = null;
        }

        Report(answer);
    }

    private async Task<object> AskAsync(ReadOnlyMemory<byte> data)
    {
        if (_request.IsTraced)
        {
            caller.SelectionOf(Node).Tell(new ClientTrace(_request.Session, _request.Span), ActorRefs.NoSender);
        }

        return await AskWithAsync(_request.Kind switch
        {
            BatchedKind.Query => new Query(data, _request.Consistency, _request.Timeout),
            BatchedKind.OpenSession => new OpenSession(Wait: _request.Timeout),
            _ => new Propose(data, Forward: _request.Forward, Timeout: _request.Timeout) { Session = _request.Session },
        }).ConfigureAwait(false);
    }

    private Task<object> AskWithAsync(object message) => caller.SelectionOf(Node).Ask<object>(message, Limit);
}
