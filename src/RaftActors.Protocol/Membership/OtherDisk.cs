namespace RaftActors.Protocol;

/// <summary>What a leader knows of a peer that answers with another incarnation ID than the one that belongs to the stream.</summary>
/// <param name="Incarnation">The ID that it answers with.</param>
/// <param name="Since">The time of its first answer.</param>
/// <param name="NextToken">The leader's next token at that time. A voter that answers this token has outlived the loss.</param>
internal sealed record OtherDisk(ulong Incarnation, TimeSpan Since, ulong NextToken)
{
    /// <summary>The time of its latest answer.</summary>
    public TimeSpan HeardAt { get; init; }

    /// <summary>One of its answers has shown that its log is not empty.</summary>
    public bool HasEntries { get; init; }
}
