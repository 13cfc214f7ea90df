namespace RaftActors.Internal.Client.Requests;

/// <summary>A query that came as an actor message. Its client may be in another process.</summary>
internal abstract class ForeignRead(ReadOnlyMemory<byte> request, ReadConsistency consistency)
    : PendingRead(request, isBarrier: false, consistency)
{
    /// <summary>The size of the largest answer that can reach the sender. A larger one is replaced by an error.</summary>
    public int MaxResultBytes { get; init; } = int.MaxValue;

    /// <summary>Sends the answer to the client. One that is too large to reach it is replaced by a failure that is not retried.</summary>
    protected sealed override void Deliver(ReadAnswer answer) => Reply(
        answer is ReadCompleted { Result.Length: var bytes } && bytes > MaxResultBytes
            ? new ReadFailed(PayloadLimits.ExceedsFrame("answer", bytes, MaxResultBytes), LastLeader, CanRetry: false)
            : answer);

    /// <summary>Sends the final answer to the client.</summary>
    protected abstract void Reply(ReadAnswer answer);
}
