namespace RaftActors.Internal.Client.Requests;

/// <summary>The receiver of the state machine's reply to one entry.</summary>
internal interface IProposalResult
{
    /// <summary>How often this object has been reused for another entry. It identifies the current use of a pooled proposal.</summary>
    int ReuseCount { get; }

    /// <summary>Stores the reply. Does nothing if <paramref name="reuseCount"/> belongs to an earlier use of a pooled proposal.</summary>
    void SetResult(ReadOnlyMemory<byte> result, int reuseCount);
}
