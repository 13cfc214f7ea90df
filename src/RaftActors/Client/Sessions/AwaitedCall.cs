using RaftActors.Internal.Client.Retries;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>A call whose answer is awaited in this process.</summary>
/// <param name="kind">What it asks for.</param>
/// <param name="data">The command or query.</param>
/// <param name="continuesInline">Its caller continues where it is answered, which must be a thread for clients' code.</param>
internal sealed class AwaitedCall<TAnswer>(CallKind kind, ReadOnlyMemory<byte> data = default, bool continuesInline = false)
    : RetryableCall(kind, data)
{
    private readonly TaskCompletionSource<TAnswer> _completion =
        new(continuesInline ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);

    public override bool CanDeferDelivery => continuesInline;

    /// <summary>The answer. A token that is already cancelled withdraws the call before this method returns.</summary>
    /// <exception cref="ProposalCanceledException">A write was cancelled.</exception>
    public Task<TAnswer> WaitAsync(CancellationToken cancellationToken) =>
        cancellationToken.CanBeCanceled ? WaitOrCancelAsync(cancellationToken) : _completion.Task;

    protected override void Deliver(object answer) => _completion.TrySetResult((TAnswer)answer);

    // An asynchronous method, so that its task ends as cancelled and yet carries the exception.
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
