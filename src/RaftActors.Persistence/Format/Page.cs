namespace RaftActors.Persistence.Format;

/// <summary>Consecutive items. A page may be empty and yet not be the last, where deleted events are not swept yet.</summary>
/// <param name="Head">The highest offset in the journal.</param>
/// <param name="End">The last position that exists within the bounds.</param>
/// <param name="Position">The next page begins after this one.</param>
/// <param name="DeletedTo">For the events of one ID, the number up to which they are deleted.</param>
/// <param name="Items">The items.</param>
internal sealed record Page<T>(long Head, long End, long Position, long DeletedTo, IReadOnlyList<T> Items)
{
    public static Page<T> Decode(byte[] bytes, Func<BinaryReader, T> read) => Binary.Decode(
        bytes, from => new Page<T>(from.ReadNumber(), from.ReadNumber(), from.ReadNumber(), from.ReadNumber(), from.ReadList(read)));

    public byte[] Encode(Action<T, BinaryWriter> write) => Binary.Encode(to =>
    {
        to.WriteNumbers(Head, End, Position, DeletedTo);
        to.WriteList(Items, write);
    });
}
