using System.Collections.Immutable;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Which copies count when files overlap, and what is missing. Catalog <c>c</c> assigns the ids from 100.</summary>
[Trait("Tier", "Quick")]
public sealed class RestorePlanSpec
{
    private static readonly CatalogKey Key = new("c", 100, 199);

    [Fact]
    public void The_longest_log_must_win_within_a_history_and_the_latest_time_between_histories()
    {
        HeldStream longest = Stream(1, "s", index: 9, at: 1), skewed = Stream(1, "s", index: 8, at: 2);
        HeldStream restored = Stream(1, "s", index: 5, at: 3, identity: 77);

        Assert.Equal([longest.Backup], Plan([skewed], [longest]).Streams);
        Assert.Equal([restored.Backup], Plan([skewed], [restored], [longest]).Streams);
    }

    [Fact]
    public void Overlapping_files_must_follow_the_newest_catalog_and_keep_what_was_created_after_it()
    {
        List<HeldStream>[] files =
        [
            [Catalog(index: 5, next: 103, (100, "gone"), (101, "again"), (102, "kept")), Stream(100, "c/gone"), Stream(102, "c/kept")],
            [Catalog(index: 9, next: 106, (102, "kept"), (103, "again"), (104, "later"), (105, "nowhere")), Stream(103, "c/again")],
            [Stream(101, "c/again"), Stream(107, "c/later")],
        ];

        foreach (RestorePlan plan in new[] { Plan(files), Plan([.. Enumerable.Reverse(files)]) })
        {
            CatalogListing listing = Assert.Single(plan.Catalogs).Listing!;
            Assert.Equal(["102 c/kept", "103 c/again", "107 c/later"], listing.Streams.Select(s => $"{s.Key} {s.Value}"));
            Assert.Equal(108u, listing.NextId);
            Assert.Equal([1u, 102, 103, 107], plan.Streams.Select(s => s.Id.Value).Order().ToArray());
            Assert.Equal("c/nowhere", Assert.Single(plan.Missing).Name);
        }
    }

    [Fact]
    public void A_gap_must_count_unless_another_file_fills_it_or_the_stream_was_deleted()
    {
        MissingStream[] gaps = [Gap(2, "filled"), Gap(3, "lost"), Gap(100, "c/deleted later"), Gap(101, "c/lost")];
        List<HeldStream> first = [Catalog(index: 5, next: 103, (100, "deleted later"), (101, "lost"), (102, "deleted meanwhile"))];
        List<HeldStream> second = [Catalog(index: 9, next: 103, (101, "lost"), (102, "deleted meanwhile")), Stream(2, "filled")];

        RestorePlan plan = new([(first, new BackupGaps(gaps, [])), (second, new BackupGaps([], [new StreamId(102)]))]);

        Assert.Equal([gaps[1], gaps[3]], plan.Missing);
        Assert.Empty(Assert.Single(plan.Catalogs).Listing!.Streams);

        static MissingStream Gap(uint id, string name) => new(new StreamId(id), name, "no quorum");
    }

    private static RestorePlan Plan(params List<HeldStream>[] files) => new([.. files.Select(f => (f, BackupGaps.None))]);

    private static HeldStream Stream(uint id, string name, long index = 1, int at = 0, uint identity = 2) => new(
        new StreamBackup { Id = new(id), Name = name, Identity = new(identity), TakenAt = DateTimeOffset.UnixEpoch.AddSeconds(at) },
        new EntryId(new Term(1), new LogIndex(index)));

    private static HeldStream Catalog(long index, uint next, params (uint Id, string Name)[] streams) => Stream(1, "c", index) with
    {
        Listing = new CatalogListing(Key, next, 3, streams.ToImmutableSortedDictionary(s => new StreamId(s.Id), s => $"c/{s.Name}"), []),
    };
}
