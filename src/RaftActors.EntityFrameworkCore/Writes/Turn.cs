namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>A place in the <see cref="WriteQueue"/>.</summary>
/// <param name="Ticket">The random number of a node's turn, or <see cref="Shared"/>.</param>
/// <param name="Count">How often the node has shown that it is alive, or the number of writes that wait for the shared turn.</param>
internal readonly record struct Turn(long Ticket, long Count = 0)
{
    /// <summary>The turn of all writes outside of transactions.</summary>
    public const long Shared = 0;
}
