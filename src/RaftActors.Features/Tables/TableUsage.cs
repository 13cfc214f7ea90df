namespace RaftActors.Features.Tables;

/// <summary>How full the timers or the idempotency keys of a stream are, for metrics.</summary>
/// <param name="Count">Their number; null where it is not stored.</param>
/// <param name="Bytes">Their size, as it counts towards the limit.</param>
/// <param name="Limit">This member's limit.</param>
/// <param name="NextDue">When the earliest timer is due, in UTC ticks; null if there is none.</param>
internal readonly record struct TableUsage(long? Count, long Bytes, long Limit, long? NextDue = null);
