namespace RaftActors.Internal.Client.Requests;

/// <summary>A request whose client awaits one answer.</summary>
internal abstract class PendingRequest<TAnswer> : ClientRequest
{
    // Continuations must not run on the thread that carries consensus.
    private readonly TaskCompletionSource<TAnswer> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<TAnswer> Task => _completion.Task;

    /// <summary>For an actor that asks: called with the answer on the thread that gives it, so it must only send a message.</summary>
    public Action<TAnswer>? OnAnswer { get; init; }

    public void Answer(TAnswer answer)
    {
        if (Claim())
        {
            _completion.TrySetResult(answer);
            OnAnswer?.Invoke(answer);
        }
    }

    public override void TimeOut() => Abandon("the request timed out", RefusalCode.Stopping);

    public override void Overload(string reason) => Abandon(reason, RefusalCode.Stopping);
}
