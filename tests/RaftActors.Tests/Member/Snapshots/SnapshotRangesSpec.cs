using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Persistence;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>Snapshots after a gap have indexes that do not fit into a sequence number.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotRangesSpec
{
    private static readonly LogIndex[] Indexes = [new(10), new(1L << 42), new((1L << 42) + 1), new(1L << 46), new((1L << 53) + 5)];

    private readonly Dictionary<(string Id, long Number), object> _stored = [];
    private readonly HashSet<(string Id, long Number)> _damaged = [];
    private bool _skipsDamaged;
    private bool _failsLoads;

    private SnapshotStorage Storage => new(ActorRefs.Nobody, "a", TimeSpan.FromSeconds(1), (_, ask, _) => Task.FromResult(Answer(ask)));

    [Fact]
    public async Task The_places_in_the_store_must_stay_as_they_are()
    {
        await SaveAsync(new LogIndex((3L << 42) + 2));

        Assert.Equal([("a", 0x6000000000000003), ("range-3-of-a", 0x200000), ("range-3-of-a", 0x2FFFFF)], _stored.Keys.Order());
    }

    [Fact]
    public async Task Snapshots_must_be_found_and_deleted_in_order_across_ranges()
    {
        foreach (LogIndex index in Indexes)
        {
            await SaveAsync(index);
        }

        for (int kept = 0; kept < Indexes.Length; kept++)
        {
            await Storage.DeleteBelowAsync(Indexes[kept]);
            Assert.Equal(Indexes[kept..], await ListAsync());
        }

        await Storage.DeleteAllAsync();
        Assert.Empty(_stored);
    }

    [Fact]
    public async Task An_unfinished_snapshot_after_a_gap_must_be_deleted()
    {
        await SaveAsync(Indexes[0]);
        await Storage.BeginAsync(Indexes[^1]);
        await Storage.SaveBlockAsync(Indexes[^1], 0, new StoredSnapshotBlock(new byte[1], 0));

        await Storage.DeleteUnfinishedAsync(Indexes[0]);

        Assert.Equal([Indexes[0]], await ListAsync());
    }

    // The file store answers with an older snapshot in place of a damaged one, and the SQL store fails.
    [Theory]
    [InlineData(true, new long[] { 15 })]
    [InlineData(true, new long[] { 1, 15, 40 })]
    [InlineData(false, new long[] { 15 })]
    [InlineData(false, new long[] { 1, 40 })]
    public async Task A_range_with_a_damaged_marker_must_be_deleted_too(bool skipsDamaged, long[] damagedRanges)
    {
        LogIndex kept = SnapshotNumbers.Before(40) + 5;
        foreach (long range in (long[])[0, 1, 15, 20, 40])
        {
            await SaveAsync(SnapshotNumbers.Before(range) + 5);
        }

        _skipsDamaged = skipsDamaged;
        _damaged.UnionWith(damagedRanges.Select(range => ("a", SnapshotNumbers.Markers + range)));

        await Storage.DeleteBelowAsync(kept);
        Assert.Equal(["a", "range-40-of-a", "range-40-of-a"], _stored.Keys.Select(key => key.Id).Order());
        await Storage.VerifyAsync(kept);

        await Storage.DeleteAllAsync();
        Assert.Empty(_stored);
    }

    [Fact]
    public async Task A_deletion_must_fail_if_the_store_cannot_list_the_ranges()
    {
        await SaveAsync(Indexes[^1]);
        _failsLoads = true;

        SnapshotUnusableException e = await Assert.ThrowsAsync<SnapshotUnusableException>(Storage.DeleteAllAsync);

        Assert.Contains("cannot be listed", e.Message, StringComparison.Ordinal);
    }

    private async Task SaveAsync(LogIndex index)
    {
        await using SnapshotWriteStream content = new(Storage, index, blockBytes: 100);
        await content.WriteAsync(BitConverter.GetBytes(index.Value));
        await content.CompleteAsync(new SnapshotInfo(new EntryId(new Term(1), index), StreamMembership.Empty));
    }

    private async Task<List<LogIndex>> ListAsync()
    {
        List<LogIndex> found = [];
        for (LogIndex index = SnapshotStorage.Highest; (index = await Storage.NewestBelowAsync(index)) > LogIndex.Zero;)
        {
            found.Insert(0, (await Storage.VerifyAsync(index)).Info.Last.Index);
        }

        return found;
    }

    private object Answer(object request)
    {
        switch (request)
        {
            case SaveSnapshot save:
                _stored.Add((save.Metadata.PersistenceId, save.Metadata.SequenceNr), save.Snapshot);
                return new SaveSnapshotSuccess(save.Metadata);
            case LoadSnapshot load:
                return Load(load);
            case DeleteSnapshot one:
                _stored.Remove((one.Metadata.PersistenceId, one.Metadata.SequenceNr));
                return new DeleteSnapshotSuccess(one.Metadata);
            default:
                DeleteSnapshots many = (DeleteSnapshots)request;
                UpTo(many.PersistenceId, many.Criteria).ForEach(key => _stored.Remove(key));
                return new DeleteSnapshotsSuccess(many.Criteria);
        }
    }

    private object Load(LoadSnapshot load)
    {
        List<(string Id, long Number)> matching = UpTo(load.PersistenceId, load.Criteria);
        if (matching.Count == 0 && !_failsLoads)
        {
            return new LoadSnapshotResult(null, load.ToSequenceNr);
        }

        int position = _skipsDamaged ? matching.FindLastIndex(key => !_damaged.Contains(key)) : matching.Count - 1;
        if (_failsLoads || position < 0 || _damaged.Contains(matching[position]))
        {
            return new LoadSnapshotFailed(new IOException("The checksum is wrong."));
        }

        (string id, long number) = matching[position];
        SelectedSnapshot newest = new(new SnapshotMetadata(id, number, default), _stored[(id, number)]);
        return new LoadSnapshotResult(newest, load.ToSequenceNr);
    }

    private List<(string Id, long Number)> UpTo(string id, SnapshotSelectionCriteria criteria) =>
        [.. _stored.Keys.Where(key => key.Id == id && key.Number <= criteria.MaxSequenceNr).Order()];
}
