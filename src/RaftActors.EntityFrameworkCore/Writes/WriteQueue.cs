using System.Collections.Immutable;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The database's write lock: who holds it, and who is next. Nodes take turns for their transactions. The writes that a turn has blocked
/// share one turn, which ends when all of them have come again. The queue has no clock: a waiter evicts a head whose count has stopped
/// changing.
/// </summary>
/// <param name="Version">Grows with every change.</param>
/// <param name="Turns">Empty while no transaction is open, and no writer waits.</param>
internal sealed record WriteQueue(long Version, ImmutableArray<Turn> Turns)
{
    public static WriteQueue Empty { get; } = new(0, []);

    public Turn Head => Turns is [var head, ..] ? head : new(Turn.Shared);

    /// <summary>What the head has sent of a large commit. It has no parts once that is applied, or the head has left.</summary>
    public Upload Upload { get; init; }

    public static WriteQueue Decode(byte[] bytes) => Binary.Read(bytes, static from => new WriteQueue(
        from.Read7BitEncodedInt64(), [.. from.ReadMany(static from => new Turn(from.ReadInt64(), from.Read7BitEncodedInt64()))])
    {
        Upload = from.BaseStream.Position < from.BaseStream.Length ? Upload.Read(from) : default,
    });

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

    public bool Has(long ticket) => IndexOf(ticket) >= 0;

    public WriteQueue Join(long ticket) => Has(ticket) ? this : With(Turns.Add(new(ticket)));

    public WriteQueue Renew(long ticket) => IndexOf(ticket) == 0 ? Count(0, 1) : this;

    public WriteQueue Leave(long ticket) => IndexOf(ticket) is >= 0 and var index ? With(Turns.RemoveAt(index)) : this;

    /// <summary>Removes the head, unless it has changed since it was seen.</summary>
    public WriteQueue Evict(Turn seen) => Head == seen ? Leave(seen.Ticket) : this;

    public WriteQueue AddWaitingWrite() =>
        IndexOf(Turn.Shared) is >= 0 and var index ? Count(index, 1) : With(Turns.Add(new(Turn.Shared, 1)));

    public WriteQueue RemoveWaitingWrite() => Head.Count > 1 ? Count(0, -1) : Leave(Turn.Shared);

    /// <summary>
    /// The rule of release 0.6.0, which keeps the shared turn only beside that of a node. Its writes can then starve: a busy node joins the
    /// empty queue again before they arrive.
    /// </summary>
    public WriteQueue WithoutLoneSharedTurn() => Turns is [{ Ticket: Turn.Shared }] ? this with { Turns = [] } : this;

    private int IndexOf(long ticket)
    {
        int index = Turns.Length - 1;
        while (index >= 0 && Turns[index].Ticket != ticket)
        {
            index--;
        }

        return index;
    }

    private WriteQueue Count(int index, int change) =>
        With(Turns.SetItem(index, Turns[index] with { Count = Turns[index].Count + change }));

    private WriteQueue With(ImmutableArray<Turn> turns) => new(Version + 1, turns)
    {
        Upload = turns is [var head, ..] && head.Ticket == Head.Ticket ? Upload : default,
    };
}
