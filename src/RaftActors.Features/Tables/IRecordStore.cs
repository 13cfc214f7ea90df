namespace RaftActors.Features.Tables;

/// <summary>Ordered records beside a state on disk, committed in the same transaction. Keys are compared byte by byte.</summary>
/// <remarks>Reads see the open batch. Writes are allowed only inside a batch, and never between the start and the end of a command.</remarks>
internal interface IRecordStore
{
    byte[]? Get(ReadOnlySpan<byte> key);

    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    void Delete(ReadOnlySpan<byte> key);

    /// <summary>The first records whose key is at least <paramref name="from"/> and less than <paramref name="before"/>.</summary>
    IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit);

    /// <summary>What to throw for a record that is missing or cannot be read. That is the store's failure, never a command's.</summary>
    Exception Damaged(InvalidDataException cause) => cause;
}
