using System.Collections.Immutable;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The replicated state of the database's write lock: who holds it, and who is next. Nodes take turns for their transactions. The writes
/// that a turn has blocked share one turn, which ends when all of them have been sent again. The queue has no clock: a waiter evicts a head
/// whose count has stopped changing. Immutable.
/// </summary>
/// <param name="Version">
/// Rises with each change by a request, so that a client can tell whether its member has applied that request.
/// </param>
/// <param name="Turns">
/// The holder of the lock, and then the waiters in order. Empty while no transaction is open, and no writer waits.
/// </param>
internal sealed record WriteQueue(long Version, ImmutableArray<Turn> Turns)
{
    /// <summary>The queue of a new database: nobody holds the lock, and nobody waits.</summary>
    public static WriteQueue Empty { get; } = new(0, []);

    /// <summary>
    /// The turn that holds the write lock. For an empty queue it is the shared turn, which stands for all writes outside of transactions,
    /// so that those are applied at once.
    /// </summary>
    public Turn Head => Turns is [var head, ..] ? head : new(Turn.Shared);

    /// <summary>
    /// Which large commit the lock's holder is sending in several log entries, and how many of those parts are stored so far. It has no
    /// parts once that commit is applied, or the holder has left.
    /// </summary>
    public Upload Upload { get; init; }

    /// <summary>Decodes the stored queue. Its <see cref="Upload"/> is optional, and is present if bytes follow the turns.</summary>
    public static WriteQueue Decode(byte[] bytes) => Binary.Read(bytes, static from => new WriteQueue(
        from.Read7BitEncodedInt64(), [.. from.ReadMany(static from => new Turn(from.ReadInt64(), from.Read7BitEncodedInt64()))])
    {
        Upload = from.BaseStream.Position < from.BaseStream.Length ? Upload.Read(from) : default,
    });

    /// <summary>Encodes the queue for the member's store: its version, its turns, and its <see cref="Upload"/> if it has one.</summary>
    public byte[] Encode() => Binary.Write(this, static (to, queue) =>
    {
        to.Write7BitEncodedInt64(queue.Version);
        to.Write7BitEncodedInt(queue.Turns.Length);
        foreach (Turn turn in queue.Turns)
        {
            to.Write(turn.Ticket);
            to.Write7BitEncodedInt64(turn.Count);
        }

        if (queue.Upload != default)
        {
            queue.Upload.Write(to);
        }
    });

    /// <summary>True if the ticket (the ID of a turn) is in the queue, as the lock's holder or as a waiter.</summary>
    public bool Has(long ticket) => IndexOf(ticket) >= 0;

    /// <summary>
    /// Returns the queue with the ticket (the ID of a node's turn) added at its end, to wait for the write lock; the same queue if it has
    /// that ticket already.
    /// </summary>
    public WriteQueue Join(long ticket) => Has(ticket) ? this : WithTurns(Turns.Add(new(ticket)));

    /// <summary>
    /// Returns the queue with the lock holder's count of renewals raised, which shows waiters that its node is alive; the same queue if the
    /// ticket is not the head.
    /// </summary>
    public WriteQueue Renew(long ticket) => IndexOf(ticket) == 0 ? AddToCount(0, 1) : this;

    /// <summary>
    /// Returns the queue without the ticket, which releases the lock if that was the head; the same queue if it lacks the ticket.
    /// </summary>
    public WriteQueue Leave(long ticket) => IndexOf(ticket) is >= 0 and var index ? WithTurns(Turns.RemoveAt(index)) : this;

    /// <summary>
    /// Returns the queue without its head, the lock's holder, if the head's ticket and count are still those that a waiter has seen. A head
    /// that has renewed meanwhile is alive, and stays.
    /// </summary>
    public WriteQueue Evict(Turn seen) => Head == seen ? Leave(seen.Ticket) : this;

    /// <summary>
    /// Returns the queue with one more blocked write counted in the shared turn, the one place in which all writes outside of transactions
    /// wait for the lock. The first such write adds that turn at the end.
    /// </summary>
    public WriteQueue AddWaitingWrite() =>
        IndexOf(Turn.Shared) is >= 0 and var index ? AddToCount(index, 1) : WithTurns(Turns.Add(new(Turn.Shared, 1)));

    /// <summary>
    /// Returns the queue after a blocked write outside of a transaction has been sent again and let through. The shared turn of such
    /// writes, which must be the head, counts one fewer. The last write ends that turn, so that the next node gets the lock.
    /// </summary>
    public WriteQueue RemoveWaitingWrite() => Head.Count > 1 ? AddToCount(0, -1) : Leave(Turn.Shared);

    /// <summary>
    /// Returns the queue without the shared turn (the place of the blocked writes outside of transactions) if that is its only one. This is
    /// the rule of version 1, which keeps the shared turn only beside that of a node. Blocked writes can then starve: a busy node joins
    /// the empty queue again before they arrive.
    /// </summary>
    public WriteQueue WithoutLoneSharedTurn() => Turns is [{ Ticket: Turn.Shared }] ? this with { Turns = [] } : this;

    /// <summary>Returns the ticket's position in the queue, where 0 is the head; -1 if it is not in the queue.</summary>
    private int IndexOf(long ticket)
    {
        int index = Turns.Length - 1;
        while (index >= 0 && Turns[index].Ticket != ticket)
        {
            index--;
        }

        return index;
    }

    /// <summary>
    /// Returns the queue with the count of the turn at that position changed by the given amount. That count is a node's renewals or, for
    /// the shared turn, the number of waiting writes.
    /// </summary>
    private WriteQueue AddToCount(int index, int change) =>
        WithTurns(Turns.SetItem(index, Turns[index] with { Count = Turns[index].Count + change }));

    /// <summary>
    /// Returns the next version of the queue, with these turns. The parts of a large commit are kept only if the head stays the same.
    /// </summary>
    private WriteQueue WithTurns(ImmutableArray<Turn> turns) => new(Version + 1, turns)
    {
        Upload = turns is [var head, ..] && head.Ticket == Head.Ticket ? Upload : default,
    };
}
