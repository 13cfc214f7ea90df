namespace RaftActors.Coordination.Table;

/// <summary>A row of the answer to the lock stream's only query, which asks for a lock's holder and the sessions of a system.</summary>
/// <param name="Id">The session.</param>
/// <param name="Owner">The address of its process.</param>
/// <param name="RenewedAt">The log index of its last renewal.</param>
/// <param name="IsHolder">Whether it holds the lock in question.</param>
internal sealed record SessionInfo(Guid Id, string Owner, long RenewedAt, bool IsHolder);
