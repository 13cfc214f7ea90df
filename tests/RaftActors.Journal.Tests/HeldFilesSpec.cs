using RaftActors.Disk;
using RaftActors.Journal.Snapshots;
using RaftActors.Journal.Wal;

namespace RaftActors.Journal.Tests;

/// <summary>Another program has one of the files open. On Unix, a real holder only keeps us from opening it.</summary>
[Trait("Tier", "Quick")]
public sealed class HeldFilesSpec : IDisposable
{
    public const int SharingViolation = unchecked((int)0x80070020);

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(SharingViolation, 3)]
    [InlineData(5, 1)]
    public void Only_an_operation_on_a_held_file_must_be_repeated(int error, int expected)
    {
        int attempts = 0;

        Exception? failure = Record.Exception(() =>
            HeldFiles.Retry("file", () => ++attempts < 3 ? throw new IOException("no", error) : 0, TimeSpan.FromMinutes(1)));

        Assert.Equal((expected, expected == 1), (attempts, failure is not null));
    }

    [Fact]
    public void A_reader_of_the_lock_file_must_not_be_taken_for_another_node()
    {
        string path = Path.Combine(_folder.Path, "lock");
        using (FileStream? owner = HeldFiles.TryLock(path))
        {
            Assert.NotNull(owner);
            Assert.Null(HeldFiles.TryLock(path));
        }

        using FileStream reader = File.OpenRead(path);
        IOException held = Assert.Throws<IOException>(() => HeldFiles.TryLock(path));
        Assert.StartsWith($"{path} is held by another program", held.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_held_spare_file_must_neither_stop_writes_nor_escape_a_purge()
    {
        FaultyFiles files = new() { SkipsSyncs = true, Error = SharingViolation };
        await (await _folder.OpenAsync(files)).DisposeAsync();
        string spare = files.Stuck = Path.Combine(_folder.Log, "spare-00000007.tmp");
        await File.WriteAllBytesAsync(spare, new byte[WalSettings.SmallestSegment]);
        await using WriteAheadLog log = await _folder.OpenAsync(files);

        await FillAsync(log, segments: 2);

        Assert.Contains(spare, (await Assert.ThrowsAsync<JournalException>(log.PurgeAsync)).Message, StringComparison.Ordinal);
        files.Stuck = null;
        await log.PurgeAsync();
        Assert.False(File.Exists(spare));
    }

    [Fact]
    public async Task A_held_segment_must_not_stop_writes_and_must_go_once_it_is_closed()
    {
        List<string> lines = [];
        FaultyFiles files = new() { SkipsSyncs = true, Error = SharingViolation };
        await using WriteAheadLog log = await _folder.OpenAsync(files, lines);
        string segment = files.Stuck = Directory.GetFiles(_folder.Log, "*.wal").Single();

        await log.DeleteAsync("a", await FillAsync(log, segments: 3));
        await TestFolder.WriteAsync(log, "b", 1);
        Assert.Contains(lines, line => line.Contains($"{segment} is held", StringComparison.Ordinal));

        files.Stuck = null;
        await log.DeleteAsync("b", 1);
        await TestFolder.WriteAsync(log, "b", 2);
        Assert.False(File.Exists(segment));
    }

    [Fact]
    public void A_held_snapshot_must_not_keep_the_others_from_being_deleted()
    {
        FaultyFiles files = new() { Error = SharingViolation };
        SnapshotDirectory snapshots = new(files, _folder.Path, fsync: false);
        foreach (long number in TestFolder.Numbers(1, 3))
        {
            snapshots.Save(new SnapshotHeader("a", number, 0, 1, "", 1), [7]);
        }

        files.Stuck = snapshots.Find("a")[0].Path;

        Assert.Contains(files.Stuck, Assert.Throws<IOException>(() => snapshots.Delete("a", _ => true)).Message, StringComparison.Ordinal);
        Assert.Equal(files.Stuck, Assert.Single(snapshots.Find("a")).Path);
    }

    private static async Task<long> FillAsync(WriteAheadLog log, int segments)
    {
        long last = 0;
        while (log.SegmentCount < segments)
        {
            await TestFolder.WriteAsync(log, "a", ++last, 4000);
        }

        return last;
    }
}
