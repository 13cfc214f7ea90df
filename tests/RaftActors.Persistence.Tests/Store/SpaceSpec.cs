using RaftActors.Persistence.Format;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;
using static RaftActors.Persistence.Tests.Store.LocalJournal;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>Deleted events, blobs and snapshots give their space back in bounded steps.</summary>
[Trait("Tier", "Quick")]
public sealed class SpaceSpec : IDisposable
{
    private readonly LocalJournal _journal = new();

    public SpaceSpec(ITestOutputHelper output) => output.WriteLine($"{_journal.Cluster}");

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Deleting_100_000_events_must_take_small_steps_that_outlast_a_restart_and_an_election()
    {
        byte[] record = Record(Content.Of(new byte[150]), "tag");
        for (int first = 1; first <= 100_000; first += 2000)
        {
            // Twenty runs of the entity, between those of another one.
            _journal.Do(Enumerable.Range(0, 20).SelectMany(i => new[]
            {
                Write("long", first + (i * 100), Enumerable.Repeat(record, 100)),
                Write("other", (first / 100) + i + 1, [record]),
            }));
        }

        _journal.Cluster.Members.ToList().ForEach(member => _journal.Cluster.TakeSnapshot(member));
        await Poll.UntilAsync(() => LargestFile() > 10 << 20, what: "a checkpoint");
        _journal.Do(new Operation.DeleteEvents("long", 99_990));

        Assert.Equal(10, _journal.ReadAll(bounds => new Request.EventsOfId("long", bounds)).Count);
        WatchSteps("events", 500, downTo: 90_000);
        _journal.RestartAll();
        WatchSteps("events", 500, downTo: 70_000);
        Assert.Equal(1, _journal.Count(_journal.Leader, "deleting"));
        _journal.ReplaceLeader();
        Assert.Equal(1010, _journal.ReadAll(bounds => new Request.EventsInOrder("tag", bounds)).Count);

        AssertLeft(("events", 1010), ("tags", 1010), ("runs", 1000 / 32), ("deleting", 0));
        Assert.Equal(100_000, _journal.HighestOf("long"));
        await AssertShrunkAsync();
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Large_events_and_snapshots_must_free_their_parts_in_steps()
    {
        Content kept = _journal.Upload(3);
        _journal.Do(Write("a", 1, [Record(_journal.Upload(400)), Record(kept)]), Save(1, _journal.Upload(400)));
        _journal.Do(Save(2, _journal.Upload(200)));
        AssertLeft(("parts", 1003), ("loose_blobs", 0));

        _journal.Do(new Operation.DeleteEvents("a", 1), Save(1, Content.Of([1])), DeleteSnapshots(from: 2));
        WatchSteps("parts", 160, downTo: 600);
        _journal.ReplaceLeader();

        AssertLeft(("parts", 3), ("loose_blobs", 0), ("events", 1), ("snapshots", 1));
        Assert.Equal(kept.Length, _journal.Ask(new Request.Parts(kept.Blob, 0, 3)).Length);
        await AssertShrunkAsync();
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void A_deletion_must_give_the_pages_back_on_all_members_without_further_commands()
    {
        _journal.Do(Write("a", 1, [Record(_journal.Upload(1000))]));
        _journal.Do(new Operation.DeleteEvents("a", 1));

        AssertLeft(("parts", 0));
        Assert.All(_journal.Cluster.Members, member => Assert.InRange(_journal.NumberIn(member, "PRAGMA page_count"), 1, 1500));
    }

    [Fact]
    public void Thousands_of_snapshots_must_go_in_steps_with_the_latest_last()
    {
        _journal.Do(Enumerable.Range(1, 3500).Select(number => Save(number, Content.Of([1]))));
        for (int left = 2500; left > 0; left -= 1000)
        {
            Assert.Equal([OutcomeKind.Unfinished], _journal.Apply(DeleteSnapshots(from: 1)));
            _journal.ReplaceLeader();
            byte[] latest = _journal.Ask(new Request.Snapshot(DeleteSnapshots(from: 1).Range));
            Assert.Equal(3500, Binary.Decode(latest, from => from.ReadList(SnapshotRecord.Read)).Single().SequenceNr);
            Assert.Equal(left, _journal.Count(_journal.Leader, "snapshots"));
        }

        _journal.Do(DeleteSnapshots(from: 1));
        AssertLeft(("snapshots", 0));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void An_abandoned_upload_must_expire_after_an_hour()
    {
        (Content abandoned, Content slow) = (_journal.Upload(5), _journal.Upload(2));
        _journal.Cluster.Advance(TimeSpan.FromMinutes(58));
        _journal.Do(Save(1, slow));
        AssertLeft(("parts", 7));

        _journal.RestartAll();
        _journal.Cluster.Advance(TimeSpan.FromMinutes(3));

        AssertLeft(("parts", 2), ("loose_blobs", 0));
        Assert.Equal([OutcomeKind.BlobMissing], _journal.Apply(Save(2, abandoned)));
    }

    public void Dispose() => _journal.Dispose();

    private static Operation.SaveSnapshot Save(long number, Content content) => new(new("a", number, 1, new Payload(1, "", content)));

    private static Operation.DeleteSnapshots DeleteSnapshots(long from) => new(new("a", from, long.MaxValue, 0, long.MaxValue));

    private long LargestFile() => _journal.Cluster.Members.Max(member => new FileInfo(_journal.FileOf(member)).Length);

    /// <summary>No log entry may remove more rows than that.</summary>
    private void WatchSteps(string table, int maxRows, long downTo)
    {
        NodeId leader = _journal.Leader;
        for ((long index, long rows) = Look(); rows > downTo;)
        {
            Assert.True(_journal.Cluster.Now < TimeSpan.FromMinutes(1), $"{rows} rows are left");
            (long nextIndex, long nextRows) = Look();
            Assert.InRange(rows - nextRows, 0, maxRows * (nextIndex - index + 1));
            (index, rows) = (nextIndex, nextRows);
            _journal.Cluster.Advance(TimeSpan.FromMilliseconds(2));
        }

        (long, long) Look() => (_journal.Cluster.Status(leader).AppliedIndex.Value, _journal.Count(leader, table));
    }

    private void AssertLeft(params (string Table, long Rows)[] expected)
    {
        _journal.Cluster.Advance(TimeSpan.FromSeconds(20));
        _journal.Cluster.AssertAllAppliedEqual();
        Assert.All(
            _journal.Cluster.Members, member => Assert.Equal(expected, expected.Select(e => (e.Table, _journal.Count(member, e.Table)))));
    }

    // Checkpoints truncate the file. They run in real time, and a member takes note of one with its next batch.
    private Task AssertShrunkAsync() => Poll.UntilAsync(
        () =>
        {
            _journal.Do(new Operation.Sweep());
            return LargestFile() < 6 << 20;
        },
        what: "the files to shrink");
}
