using System.Collections.Immutable;
using RaftActors.Features.Tables;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>A record store that checks when it is written, counts its work, and can go back to any commit.</summary>
internal sealed class MemoryRecords : IRecordStore
{
    private bool _isInBatch;

    public ImmutableSortedSet<KeyValuePair<byte[], byte[]>> Content { get; set; } =
        ImmutableSortedSet<KeyValuePair<byte[], byte[]>>.Empty
            .WithComparer(Comparer<KeyValuePair<byte[], byte[]>>.Create((a, b) => a.Key.AsSpan().SequenceCompareTo(b.Key)));

    /// <summary>Calls, and records that scans have returned.</summary>
    public long Work { get; private set; }

    public long BytesWritten { get; private set; }

    public int CountOf(byte kind) => Position([(byte)(kind + 1)]) - Position([kind]);

    public void InBatch(Action write)
    {
        _isInBatch = true;
        write();
        _isInBatch = false;
    }

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        Work++;
        return Content.TryGetValue(new(key.ToArray(), []), out KeyValuePair<byte[], byte[]> found) ? found.Value : null;
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Delete(key);
        Content = Content.Add(new(key.ToArray(), value.ToArray()));
        BytesWritten += key.Length + value.Length;
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        Assert.True(_isInBatch, "A record is written outside of a batch.");
        Work++;
        Content = Content.Remove(new(key.ToArray(), []));
    }

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit)
    {
        int first = Position(from);
        int count = Math.Clamp(Position(before) - first, 0, limit);
        Work += 1 + count;
        return [.. Enumerable.Range(first, count).Select(position => Content[position])];
    }

    private int Position(ReadOnlySpan<byte> key) => Content.IndexOf(new(key.ToArray(), [])) is var found && found < 0 ? ~found : found;
}
