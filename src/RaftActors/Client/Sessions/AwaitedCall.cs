using RaftActors.Internal.Client.Retries;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>A call whose answer is awaited in this process.</summary>
/// <param name="kind">What the call asks for.</param>
/// <param name="data">The command or query.</param>
/// <param name="continuesInline">True if the caller continues on the answering thread, which must be one for clients' code.</param>
internal sealed class AwaitedCall<TAnswer>(CallKind kind, ReadOnlyMemory<byte> data = default, bool continuesInline = false)
    : RetryableCall(kind, data)
{
    /// <summary>Completed with the call's final answer, or with the exception of its cancellation.</summary>
    private readonly TaskCompletionSource<TAnswer> _completion =
        new(continuesInline ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// True if delivering the answer runs the caller's continuation, so that it must be left to a thread for clients' code.
    /// </summary>
    public override bool CanDeferDelivery => continuesInline;

    /// <summary>
    /// Returns the task of the call's final answer. A token that is already cancelled withdraws the call before this method returns.
    /// </summary>
    /// <exception cref="ProposalCanceledException">A write was cancelled.</exception>
    public Task<TAnswer> WaitAsync(CancellationToken cancellationToken) =>
        cancellationToken.CanBeCanceled ? WaitOrCancelAsync(cancellationToken) : _completion.Task;

    protected override void Deliver(object answer) => _completion.TrySetResult((TAnswer)answer);

    /// <summary>
    /// Awaits the answer, and cancels the call if the token fires first. This is an async method so that its task ends as cancelled and yet
    /// carries the exception.
    /// </summary>
    private async Task<TAnswer> WaitOrCancelAsync(CancellationToken cancellationToken)
    {
        CancellationTokenRegistration registration =
            cancellationToken.UnsafeRegister(static (call, token) => ((AwaitedCall<TAnswer>)call!).Cancel(token), this);
        try
        {
            return await _completion.Task.ConfigureAwait(false);
        }
        finally
        {
            registration.Unregister();
        }
    }

    /// <summary>
    /// Ends the call as cancelled, unless it has an answer already. A remote query is stopped. For a write, the exception says whether it
    /// was withdrawn before any attempt.
    /// </summary>
    private void Cancel(CancellationToken token)
    {
        // Claimed first: the engine drops a withdrawn call, and its answer must not overtake the cancellation.
        if (Claim())
        {
            Remote?.Cancel();
            _completion.TrySetException(
                IsRead ? new OperationCanceledException(token) : new ProposalCanceledException(TryWithdraw(), token));
        }
    }
}
