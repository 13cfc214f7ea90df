using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>Another program, such as a virus scanner or a backup agent, has files of a member open.</summary>
[Trait("Tier", "Quick")]
public sealed class HeldFilesSpec
{
    [Fact]
    public async Task Start_must_wait_for_held_files_and_name_them()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        await cluster.BookAsync(1, 1);
        await cluster.StopAsync(1);
        using FileStream segment = Hold(cluster, 1, "*.wal", FileShare.None);
        using FileStream stateLock = Hold(cluster, 1, "lock", FileShare.Read);

        Task started = Task.Run(() => cluster.StartAsync(1));
        foreach (FileStream held in (FileStream[])[segment, stateLock])
        {
            await cluster.WarnedAsync(held.Name);
            Assert.False(started.IsCompleted);
            await held.DisposeAsync();
        }

        await started.WaitAsync(Poll.Limit);
        Assert.Equal(1, await cluster.TotalAsync(1));
    }

    [WindowsTheory]
    [InlineData("state.db")]
    [InlineData("state.db-wal")]
    public async Task Start_must_wait_for_a_reader_that_allows_no_writer(string file)
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        await cluster.BookAsync(1, 1);
        await cluster.StopAsync(1);
        Task started;
        using (FileStream held = new(Path.Combine(cluster.StoreOf(1), file), FileMode.OpenOrCreate, FileAccess.Read, FileShare.Read))
        {
            started = Task.Run(() => cluster.StartAsync(1));
            await cluster.WarnedAsync($"{held.Name} is held");
        }

        await started.WaitAsync(Poll.Limit);
        await cluster.BookAsync(1, 1);
        Assert.Equal(2, await cluster.TotalAsync(1));
    }

    [WindowsTheory]
    [InlineData(FileShare.ReadWrite)]
    public async Task Member_that_cannot_install_a_snapshot_must_name_the_file_and_recover_once_it_is_closed(FileShare share)
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int lagging = await LeaveBehindAsync(cluster);

        using (Hold(cluster, lagging, "state.db", share))
        {
            await cluster.StartAsync(lagging);
            await Poll.UntilAsync(() => cluster.Log.Count(line => $"{line}".Contains("closes a file", StringComparison.Ordinal)) >= 3);
            StreamStatus failed = await cluster.Member(lagging).UntilAsync(status => status.Health == StreamHealth.Failed);
            Assert.Contains("state.db", failed.FailureReason, StringComparison.Ordinal);
        }

        await cluster.Member(lagging).UntilAsync(status => status.IsReady);
        Assert.Equal(20, await cluster.TotalAsync(lagging));
    }

    [WindowsTheory]
    [InlineData(FileShare.ReadWrite)]
    [InlineData(FileShare.Read)]
    [InlineData(FileShare.None)]
    public async Task Scanner_that_opens_every_new_file_must_not_keep_a_member_from_catching_up(FileShare share)
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int lagging = await LeaveBehindAsync(cluster);
        using CancellationTokenSource done = new();
        Task<int> scanned = Task.Run(() => ScanAsync(cluster.Folder.Path, share, done.Token));
        try
        {
            await cluster.StartAsync(lagging);
            await cluster.Member(lagging).UntilAsync(status => status.IsReady);
            await cluster.BookAsync(lagging, 5);
            await cluster.CompactAsync();
            await RaftBackup.WriteAsync(cluster.System(lagging), cluster.Folder.File("backup"));
            await RaftBackup.WriteAsync(cluster.System(lagging), cluster.Folder.File("backup"));
            Assert.Equal(25, await cluster.TotalAsync(lagging));
        }
        finally
        {
            await done.CancelAsync();
        }

        Assert.InRange(await scanned, 3, int.MaxValue);

        // If the scanner holds the new store just when it is opened, the member restarts, and loads the snapshot then.
        Assert.True(cluster.HasLogged("is installed") || cluster.HasLogged("fills its state store from the snapshot"));
    }

    [WindowsTheory]
    [InlineData("state.db")]
    public async Task Deletion_must_name_a_held_file_and_succeed_when_it_is_repeated(string file)
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        (RaftStreams streams, StreamId id) = (RaftStreams.Get(cluster.System(1)), cluster.Member(1).Id);
        using (Hold(cluster, 1, file, FileShare.ReadWrite))
        {
            await streams.StopStreamAsync(id);
            Exception held = await Assert.ThrowsAsync<RaftActorsException>(() => streams.DeleteDataAsync(id, new NodeId(1)));
            Assert.Contains(file, held.Message, StringComparison.Ordinal);
        }

        await streams.DeleteDataAsync(id, new NodeId(1));
        Assert.Empty(Directory.GetDirectories(Path.Combine(cluster.DataOf(1), "state")));
    }

    private static FileStream Hold(LedgerCluster cluster, int node, string pattern, FileShare share) =>
        new(Directory.GetFiles(cluster.DataOf(node), pattern, SearchOption.AllDirectories).Single(), FileMode.Open, FileAccess.Read, share);

    /// <returns>A stopped follower, which needs a snapshot.</returns>
    private static async Task<int> LeaveBehindAsync(LedgerCluster cluster)
    {
        int leader = await cluster.LeaderAsync();
        int lagging = (leader % 3) + 1;
        await cluster.TotalAsync(lagging);
        await cluster.StopAsync(lagging);
        await cluster.BookAsync(leader, 20);
        await cluster.CompactAsync();
        return lagging;
    }

    /// <summary>Opens each file as soon as it can after a change, for 100 ms. Returns how often it has done so.</summary>
    private static async Task<int> ScanAsync(string root, FileShare share, CancellationToken done)
    {
        HashSet<(string, DateTime)> seen = [];
        List<Task> scans = [];
        for (; !done.IsCancellationRequested; await Task.Delay(1, CancellationToken.None))
        {
            foreach (FileInfo file in Try(() => new DirectoryInfo(root).GetFiles("*", SearchOption.AllDirectories)) ?? [])
            {
                // To the product, a program that has a lock file for itself is another node.
                (string, DateTime) version = (file.FullName, file.LastWriteTimeUtc);
                if (!seen.Contains(version) && !(share == FileShare.None && file.Name.EndsWith("lock", StringComparison.Ordinal))
                    && Try(() => file.Open(FileMode.Open, FileAccess.Read, share)) is { } held)
                {
                    seen.Add(version);
                    scans.Add(Task.Delay(100, CancellationToken.None).ContinueWith(_ => held.Dispose(), TaskScheduler.Default));
                }
            }
        }

        await Task.WhenAll(scans);
        return scans.Count;
    }

    private static T? Try<T>(Func<T> access)
        where T : class
    {
        try
        {
            return access();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
