namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// One place in the write lock's <see cref="WriteQueue"/>: the turn of a node, or the shared turn of the writes outside of transactions.
/// </summary>
/// <param name="Ticket">The random number of a node's turn, or <see cref="Shared"/>.</param>
/// <param name="Count">For a node's turn, how often it was renewed. For the shared turn, how many writes wait for it.</param>
internal readonly record struct Turn(long Ticket, long Count = 0)
{
    /// <summary>
    /// The ticket (the ID in the write lock's queue) of the one place that all writes outside of transactions share. An empty queue reports
    /// it as its head, so that such writes are applied while no node has the lock.
    /// </summary>
    public const long Shared = 0;
}
