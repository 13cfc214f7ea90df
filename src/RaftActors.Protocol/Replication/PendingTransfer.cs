namespace RaftActors.Protocol;

/// <summary>The state of a leadership transfer in progress. A leader has at most one.</summary>
/// <param name="Ticket">The runtime's number for the request; 0 if the leader began the transfer itself.</param>
/// <param name="Target">The voter that is to lead.</param>
/// <param name="EndsAt">When the leader abandons the transfer. A log-only leader tries the next voter then.</param>
/// <param name="Leaves">True if the leader steps down even when the transfer fails, because it may no longer lead.</param>
/// <param name="IsCaretaker">
/// True if the leader is a log-only voter, which leads only to transfer leadership. The target is none until a voter is up to date.
/// </param>
internal sealed record PendingTransfer(long Ticket, NodeId Target, TimeSpan EndsAt, bool Leaves = false, bool IsCaretaker = false)
{
    /// <summary>
    /// Why the leader has begun the transfer itself, for its log and its state machine; null if it gave no reason, as for a requested
    /// transfer.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>True if the leader may replace the target by another voter, should it turn out unable to lead.</summary>
    public bool IsToAny { get; init; }

    /// <summary>
    /// For a transfer that clients must not notice: the token (sequence number) of the leader's first message after the request. The target
    /// has to answer that or a later one, since older replies say nothing about its present state. Null for other transfers.
    /// </summary>
    public ulong? ProbeToken { get; init; }

    /// <summary>True while the target is not ready to serve. The leader still accepts proposals during this first phase.</summary>
    public bool IsWaiting { get; init; }

    /// <summary>
    /// Until when the leader waits for its uncommitted entries before it tells the target to campaign, so that their clients get results. A
    /// transfer that clients must not notice ignores it, and waits for all of them.
    /// </summary>
    public TimeSpan DrainsUntil { get; init; }

    /// <summary>True once the target has been sent <see cref="TimeoutNow"/>, and may become the leader at any moment.</summary>
    public bool IsAsked { get; init; }

    /// <summary>True once the leader has begun a write that shows whether slow disks may be what delays the target's election.</summary>
    public bool TimesDisk { get; init; }
}
