namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// One place in the <see cref="WriteQueue"/>: the turn of a node, or the shared turn of the writes outside of transactions.
/// </summary>
/// <param name="Ticket">The random number of a node's turn, or <see cref="Shared"/>.</param>
/// <param name="Count">For a node's turn, how often it was renewed. For the shared turn, how many writes wait for it.</param>
internal readonly record struct Turn(long Ticket, long Count = 0)
{
    /// <summary>The ticket of the turn that all writes outside of transactions share. It is also the head of an empty queue.</summary>
    public const long Shared = 0;
}
