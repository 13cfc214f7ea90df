using RaftActors.Journal.Snapshots;
using RaftActors.Journal.Wal;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>Tenants come and go for as long as a node lives, so a deleted one must leave nothing behind.</summary>
[Trait("Tier", "Quick")]
public sealed class DeletedStreamsSpec : IDisposable
{
    private const string Member = "raft-stream-7-node-1";

    private readonly TestFolder _folder = new();
    private readonly FaultyFiles _files = new() { SkipsSyncs = true };

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_log_must_forget_erased_members_and_keep_the_highest_numbers_of_everything_else()
    {
        string[] ids = [Member, "raft-stream-8-node-1", "raft-stream-of-an-actor", "actor"];
        await using (WriteAheadLog log = await _folder.OpenAsync(_files))
        {
            await Task.WhenAll(ids.Select(id => WriteAsync(log, id, 1, 3)));
            await Task.WhenAll(ids.Select(id => log.DeleteAsync(id, id == ids[1] ? 2 : 3)));
            await WriteAsync(log, "busy", 1, 4000);
            await log.DeleteAsync("busy", 4000);

            // Segments are reclaimed after the deletion is answered, one between two writes.
            foreach (int number in Enumerable.Range(4001, log.SegmentCount))
            {
                await WriteAsync(log, "busy", number, number);
            }

            Assert.Equal(new long[] { 0, 3, 3, 3 }, await Task.WhenAll(ids.Select(log.HighestAsync)));
        }

        await using WriteAheadLog reopened = await _folder.OpenAsync(_files);
        Assert.Equal(new long[] { 0, 3, 3, 3 }, await Task.WhenAll(ids.Select(reopened.HighestAsync)));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 4)]
    [InlineData(true, 4)]
    public async Task A_member_that_returns_must_keep_its_events_whether_it_has_recovered_before_or_after_that(bool isStuck, int first)
    {
        await using (WriteAheadLog log = await _folder.OpenAsync(_files))
        {
            await WriteAsync(log, Member, 1, 3);
            await log.DeleteAsync(Member, 3);
            _files.Stuck = isStuck ? Directory.GetFiles(_folder.Log, "*.wal").Min() : null;
            Assert.Equal(isStuck, await Record.ExceptionAsync(log.PurgeAsync) is JournalException);

            // As long as the file has the deletion, it would hit new events with the old numbers.
            Assert.Equal(isStuck ? 3 : 0, await log.HighestAsync(Member));
            await WriteAsync(log, Member, first, first + 1);
        }

        _files.Stuck = null;
        await using WriteAheadLog reopened = await _folder.OpenAsync(_files);
        await reopened.PurgeAsync();
        Assert.Equal([first, first + 1], (await TestFolder.ReadAsync(reopened, Member)).Select(stored => stored.Number));
        Assert.Equal(first + 1, await reopened.HighestAsync(Member));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Members_that_come_and_go_must_keep_exactly_their_events_through_purges_restarts_and_stuck_segments()
    {
        int forgotten = 0;
        foreach (int seed in TestSeed.Range(1, 5))
        {
            using TestFolder folder = new();
            Random random = new(seed);
            string[] ids = [Member, "raft-stream-8-node-1", "raft-stream-9-node-1"];
            Dictionary<string, List<long>> model = ids.ToDictionary(id => id, _ => new List<long>());
            Dictionary<string, long> highest = ids.ToDictionary(id => id, _ => 0L);
            WriteAheadLog log = await folder.OpenAsync(_files);
            for (int step = 0; step < 150; step++)
            {
                (string id, List<long> events) = model.ElementAt(random.Next(model.Count));
                switch (random.Next(10))
                {
                    case < 4:
                        // An erased member may have recovered before the log forgot it.
                        long before = highest[id];
                        highest[id] = events.Count == 0 && random.Next(3) > 0 ? await log.HighestAsync(id) : before;
                        forgotten += highest[id] < before ? 1 : 0;
                        await TestFolder.WriteAsync(log, id, ++highest[id], random.Next(20_000));
                        events.Add(highest[id]);
                        break;
                    case < 7 when events.Count > 0:
                        long to = random.Next(3) > 0 ? events[^1] : events[0];
                        await log.DeleteAsync(id, to);
                        events.RemoveAll(number => number <= to);
                        break;
                    case 7:
                        _files.Stuck = random.Next(3) == 0 ? Directory.GetFiles(folder.Log, "*.wal").Min() : null;
                        _ = await Record.ExceptionAsync(log.PurgeAsync);
                        break;
                    case 8:
                        await log.DisposeAsync();
                        log = await folder.OpenAsync(_files);
                        break;
                }

                foreach ((string member, List<long> expected) in model)
                {
                    Assert.Equal(expected, (await TestFolder.ReadAsync(log, member)).Select(stored => stored.Number));
                    Assert.InRange(await log.HighestAsync(member), expected.LastOrDefault(), highest[member]);
                }
            }

            await log.DisposeAsync();
        }

        Assert.NotEqual(0, forgotten);
    }

    [Fact]
    public void The_folder_of_snapshots_must_go_with_the_last_one_and_come_back_with_the_next()
    {
        SnapshotDirectory snapshots = new(_files, _folder.Log, fsync: true);
        Save(1);
        Save(2);

        snapshots.Delete(Member, entry => entry.SequenceNr == 1);
        Assert.Equal(2, Assert.Single(snapshots.Find(Member)).SequenceNr);
        snapshots.Delete(Member, _ => true, only: 2);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Log));

        Save(3);
        DirectoryInfo newState = Directory.CreateDirectory(Path.Combine(_folder.Log, $"{Member}-state"));
        snapshots.Sweep();
        Assert.Equal(3, Assert.Single(snapshots.Find(Member)).SequenceNr);
        Assert.True(Directory.Exists(newState.FullName));

        void Save(long number) => snapshots.Save(new SnapshotHeader(Member, number, 0, 1, "", 1), [1]);
    }

    private static Task WriteAsync(WriteAheadLog log, string id, int first, int last) =>
        Task.WhenAll(TestFolder.Numbers(first, last).Select(number => TestFolder.WriteAsync(log, id, number)));
}
