namespace RaftActors.Internal.Client.Requests;

/// <summary>Asked with a message. Its client may be in another process.</summary>
internal abstract class ForeignRead(ReadOnlyMemory<byte> request, ReadConsistency consistency)
    : PendingRead(request, isBarrier: false, consistency)
{
    /// <summary>The largest answer that can reach the sender.</summary>
    public int MaxResultBytes { get; init; } = int.MaxValue;

    protected sealed override void Deliver(ReadAnswer answer) => Reply(
        answer is ReadCompleted { Result.Length: var bytes } && bytes > MaxResultBytes
            ? new ReadFailed(PayloadLimits.ExceedsFrame("answer", bytes, MaxResultBytes), LastLeader, CanRetry: false)
            : answer);

    protected abstract void Reply(ReadAnswer answer);
}
