namespace RaftActors.Internal.Client.Requests;

/// <summary>A request to the stream's actors, such as a membership change, whose client awaits one answer as a task.</summary>
internal abstract class PendingRequest<TAnswer> : ClientRequest
{
    /// <summary>
    /// Completes <see cref="Task"/>. Continuations run on the thread pool, because they must not hold up a consensus thread.
    /// </summary>
    private readonly TaskCompletionSource<TAnswer> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the request's answer.</summary>
    public Task<TAnswer> Task => _completion.Task;

    /// <summary>
    /// An optional callback for a requester that is an actor. It gets the answer on the answering thread, so it must only send a message.
    /// </summary>
    public Action<TAnswer>? OnAnswer { get; init; }

    /// <summary>Completes the request with this answer, unless it has one already. Thread-safe.</summary>
    public void Answer(TAnswer answer)
    {
        if (Claim())
        {
            _completion.TrySetResult(answer);
            OnAnswer?.Invoke(answer);
        }
    }

    /// <summary>Answers with this request type's failure, and the reason that it has timed out.</summary>
    public override void TimeOut() => Abandon("the request timed out", RefusalCode.Stopping);

    /// <summary>Answers with this request type's failure, because too many requests are open.</summary>
    public override void Overload(string reason) => Abandon(reason, RefusalCode.Stopping);
}
