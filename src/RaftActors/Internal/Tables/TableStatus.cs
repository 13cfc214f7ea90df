namespace RaftActors.Internal.Tables;

/// <summary>What a leader has to know about the <see cref="StreamTables"/>. Times are UTC ticks.</summary>
/// <param name="Time">The time of the last stamped entry.</param>
/// <param name="NextDue">When the earliest timer is due; null if none is pending.</param>
/// <param name="AreTimersFull">The timers have reached this member's limit.</param>
/// <param name="KeysBlockedBy">The idempotency keys are at this member's limit until the key of this time has expired.</param>
internal sealed record TableStatus(long Time, long? NextDue, bool AreTimersFull, long? KeysBlockedBy);
