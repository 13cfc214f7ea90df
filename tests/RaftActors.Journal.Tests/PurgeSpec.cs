using RaftActors.Journal.Wal;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

[Trait("Tier", "Quick")]
public sealed class PurgeSpec : IDisposable
{
    private const string Name = "Erika Mustermann";

    private readonly TestFolder _folder = new();
    private readonly FaultyFiles _files = new() { SkipsSyncs = true };

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2000, 1)]
    [InlineData(2000, 1500)]
    public async Task A_purge_must_remove_deleted_events_from_all_files_and_keep_the_others(int events, int firstKept)
    {
        await using (WriteAheadLog log = await _folder.OpenAsync(_files))
        {
            await FillAsync(log, events);

            // Where the oldest segments die, their files become spares and later segments, with their old bytes.
            await log.DeleteAsync("kept", firstKept - 1);
            Assert.NotEmpty(ByteSearch.FilesWith(_folder.Log, Name));

            Task purge = log.PurgeAsync();
            await Task.WhenAll(TestFolder.Numbers(events + 1, events + 50).Select(n => TestFolder.WriteAsync(log, "kept", n)));
            await purge;

            Assert.Empty(ByteSearch.FilesWith(_folder.Log, Name));
        }

        await using WriteAheadLog reopened = await _folder.OpenAsync();
        Assert.Equal(
            TestFolder.Numbers(firstKept, events + 50).Select(n => (n, TestFolder.Text(n))), await TestFolder.ReadAsync(reopened, "kept"));
        Assert.Empty(await TestFolder.ReadAsync(reopened, "person"));
        Assert.Equal(events, await reopened.HighestAsync("person"));
    }

    [Fact]
    public async Task A_purge_that_cannot_finish_must_say_so_and_succeed_when_it_is_repeated()
    {
        await using WriteAheadLog log = await _folder.OpenAsync(_files);
        await FillAsync(log, 1000);

        _files.NoSpace = true;
        await Assert.ThrowsAsync<JournalFullException>(log.PurgeAsync);
        (_files.NoSpace, _files.Stuck) = (false, Directory.GetFiles(_folder.Log, "*.wal").Min());
        Exception stuck = await Assert.ThrowsAsync<JournalException>(log.PurgeAsync);
        Assert.Contains("cannot be removed", stuck.Message, StringComparison.Ordinal);
        _files.Stuck = null;
        await log.PurgeAsync();

        Assert.Empty(ByteSearch.FilesWith(_folder.Log, Name));
        Assert.Equal(1000, (await TestFolder.ReadAsync(log, "kept")).Count);
    }

    private static async Task FillAsync(WriteAheadLog log, int events)
    {
        await Task.WhenAll(TestFolder.Numbers(1, events).SelectMany(n =>
            new[] { TestFolder.WriteAsync(log, "kept", n), log.AppendAsync("person", [[TestFolder.Event(n, Name)]]) }));
        await log.DeleteAsync("person", events);
    }
}
