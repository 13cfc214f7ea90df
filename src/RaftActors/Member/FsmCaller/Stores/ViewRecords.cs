using RaftActors.Features.Tables;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>The runtime's records in a view, which can only be read.</summary>
internal sealed class ViewRecords(IStoreView view) : IRecordStore
{
    public byte[]? Get(ReadOnlySpan<byte> key) => view.Scan(key, [.. key, 0], 1) is [var found] ? found.Value : null;

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        view.Scan(from, before, limit);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => throw new NotSupportedException();

    public void Delete(ReadOnlySpan<byte> key) => throw new NotSupportedException();
}
