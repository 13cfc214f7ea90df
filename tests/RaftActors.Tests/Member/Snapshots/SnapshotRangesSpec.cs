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
                SelectedSnapshot? newest = UpTo(load.PersistenceId, load.Criteria) is [.., var key]
                    ? new SelectedSnapshot(new SnapshotMetadata(key.Id, key.Number, default), _stored[key])
                    : null;
                return new LoadSnapshotResult(newest, load.ToSequenceNr);
            case DeleteSnapshot one:
                _stored.Remove((one.Metadata.PersistenceId, one.Metadata.SequenceNr));
                return new DeleteSnapshotSuccess(one.Metadata);
            default:
                DeleteSnapshots many = (DeleteSnapshots)request;
                UpTo(many.PersistenceId, many.Criteria).ForEach(key => _stored.Remove(key));
                return new DeleteSnapshotsSuccess(many.Criteria);
        }
    }

    private List<(string Id, long Number)> UpTo(string id, SnapshotSelectionCriteria criteria) =>
        [.. _stored.Keys.Where(key => key.Id == id && key.Number <= criteria.MaxSequenceNr).Order()];
}
