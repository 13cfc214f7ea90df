using RaftActors.Journal.Wal;

namespace RaftActors.Journal.Tests;

/// <summary>The log outlives a lack of file descriptors, memory or disk space, unless a sync has failed.</summary>
[Trait("Tier", "Quick")]
public sealed class ShortageSpec : IDisposable
{
    private const int NoMemory = 12;
    private const int SystemOutOfFiles = 23;
    private const int ProcessOutOfFiles = 24;
    private const int NoSpace = 28;

    private readonly TestFolder _folder = new();
    private readonly TestFolder _crashed = new();

    public void Dispose()
    {
        _folder.Dispose();
        _crashed.Dispose();
    }

    [Theory]
    [InlineData(NoMemory, false, 150)]
    [InlineData(NoSpace, false, 0)]
    [InlineData(NoSpace, true, 4096)]
    public async Task Write_that_lacks_a_resource_must_be_completed_before_any_other(int error, bool blocks, int written)
    {
        FaultyFiles files = new() { Error = error, Blocks = blocks };
        await using (WriteAheadLog log = await _folder.OpenAsync(files))
        {
            await TestFolder.WriteAsync(log, "a", 1);
            await TestFolder.WriteAsync(log, "b", 1);
            files.ShortWrite = written;
            byte[] payload = [.. Enumerable.Repeat((byte)'p', 9000)];
            await Assert.ThrowsAsync<JournalException>(() => log.AppendAsync("a", [[TestFolder.Event(2) with { Payload = payload }]]));
            Array.Fill(payload, (byte)'x');
            await Assert.ThrowsAsync<JournalException>(() => TestFolder.WriteAsync(log, "b", 2));

            // Whether event 2 exists is open, so its actor must not recover. Others may.
            await Assert.ThrowsAsync<JournalException>(() => log.HighestAsync("a"));
            Assert.Equal(1, await log.HighestAsync("b"));
            _folder.CopyTo(_crashed);

            files.ShortWrite = null;
            Assert.Equal(2, await log.HighestAsync("a"));
            Assert.Null(log.Trouble);
            await TestFolder.WriteAsync(log, "a", 3);
            await TestFolder.WriteAsync(log, "b", 2);
        }

        await using WriteAheadLog reopened = await _folder.OpenAsync();
        Assert.Equal([TestFolder.Text(1), new string('p', 9000), TestFolder.Text(3)], await TextsAsync(reopened, "a"));
        Assert.Equal([TestFolder.Text(1), TestFolder.Text(2)], await TextsAsync(reopened, "b"));
        await using WriteAheadLog crashed = await _crashed.OpenAsync();
        Assert.Equal([TestFolder.Text(1)], await TextsAsync(crashed, "a"));
    }

    [Theory]
    [InlineData(ProcessOutOfFiles)]
    [InlineData(SystemOutOfFiles)]
    public async Task Directory_that_cannot_be_opened_at_a_segment_switch_must_hold_writes_back_until_it_is_synced(int error)
    {
        FaultyFiles files = new() { Error = error };
        long next = 1;
        await using (WriteAheadLog log = await _folder.OpenAsync(files))
        {
            files.FailDirectorySync = true;
            await Assert.ThrowsAsync<JournalException>(async () =>
            {
                for (; log.SegmentCount == 1; next++)
                {
                    await TestFolder.WriteAsync(log, "a", next, 1000);
                }
            });
            await Assert.ThrowsAsync<JournalException>(() => log.DeleteAsync("a", 1));
            _folder.CopyTo(_crashed);

            files.FailDirectorySync = false;
            await TestFolder.WriteAsync(log, "a", next + 1);
        }

        await using WriteAheadLog reopened = await _folder.OpenAsync();
        Assert.Equal(next + 1, (await TextsAsync(reopened, "a")).Length);
        await using WriteAheadLog crashed = await _crashed.OpenAsync();
        Assert.Equal(next - 1, await crashed.HighestAsync("a"));
    }

    [Theory]
    [InlineData(NoSpace, false)]
    [InlineData(NoMemory, false)]
    [InlineData(NoSpace, true)]
    [InlineData(HeldFilesSpec.SharingViolation, false)]
    public async Task Sync_that_fails_for_lack_of_a_resource_must_be_final(int error, bool ofDirectory)
    {
        FaultyFiles files = new() { Error = error };
        await using WriteAheadLog log = await _folder.OpenAsync(files);
        (files.FailDirectorySync, files.FailSync) = (ofDirectory, !ofDirectory);
        await Assert.ThrowsAsync<JournalFailedException>(async () =>
        {
            for (long next = 1; log.SegmentCount == 1; next++)
            {
                await TestFolder.WriteAsync(log, "a", next, 1000);
            }
        });
        (files.FailDirectorySync, files.FailSync) = (false, false);
        await Assert.ThrowsAsync<JournalFailedException>(() => TestFolder.WriteAsync(log, "b", 1));
    }

    private static async Task<string[]> TextsAsync(WriteAheadLog log, string id) =>
        [.. (await TestFolder.ReadAsync(log, id)).Select(e => e.Text)];
}
