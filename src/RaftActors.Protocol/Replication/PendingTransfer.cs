namespace RaftActors.Protocol;

/// <summary>A leadership transfer under way. Only a leader has one, and only one.</summary>
/// <param name="Ticket">Whose request it is; 0 for the leader's own.</param>
/// <param name="Target">Who is to lead.</param>
/// <param name="EndsAt">When the leader gives up and continues to lead.</param>
/// <param name="Leaves">True when the leader steps down then instead: it does not belong to the stream any more.</param>
/// <param name="TakesCare">
/// True when the leader is a log-only voter, which leads only to transfer leadership. Target is none until a voter is up to date.
/// </param>
internal sealed record PendingTransfer(long Ticket, NodeId Target, TimeSpan EndsAt, bool Leaves = false, bool TakesCare = false)
{
    /// <summary>Why the leader itself has begun it, for its log and its state machine; null for a transfer on request.</summary>
    public string? Reason { get; init; }

    /// <summary>The leader chose the target, and may choose another.</summary>
    public bool IsToAny { get; init; }

    /// <summary>
    /// For a transfer that clients must not notice: the first token sent after it was requested. The target has to answer it, since older
    /// replies say nothing about its present state. Null for other transfers.
    /// </summary>
    public ulong? ProbeToken { get; init; }

    /// <summary>The target cannot serve yet, so the leader still takes proposals.</summary>
    public bool IsWaiting { get; init; }

    /// <summary>Until then the leader waits for its open entries to commit, so that their clients get results.</summary>
    public TimeSpan DrainsUntil { get; init; }

    /// <summary>The target has been told to campaign.</summary>
    public bool IsAsked { get; init; }
}
