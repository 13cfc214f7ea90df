using RaftActors.Disk;
using RaftActors.Journal.Storage;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

[Trait("Tier", "Quick")]
public sealed class DiskSyncSpec
{
    private const int Interrupted = 4;
    private const int InputOutput = 5;
    private const int NotSupportedMacOs = 45;

    [Theory]
    [InlineData("a/b/c")]
    [InlineData("a/b/c/")]
    public void Every_parent_of_nested_new_folders_must_be_synced_once_it_has_its_child(string nested)
    {
        using TemporaryFolder root = new();
        List<string> synced = [];

        DiskSync.CreateFolder(root.File(nested), syncFolder: Record);
        DiskSync.CreateFolder(root.File(nested), syncFolder: Record);

        Assert.Equal([root.Path, root.File("a"), Path.Combine(root.Path, "a", "b")], synced.Order(StringComparer.Ordinal));

        void Record(string folder)
        {
            Assert.Single(Directory.GetDirectories(folder));
            synced.Add(folder);
        }
    }

    [Theory]
    [InlineData(new[] { 0 }, 0, 0)]
    [InlineData(new[] { Interrupted, 0 }, 0, 0)]
    [InlineData(new[] { NotSupportedMacOs }, 0, 1)]
    [InlineData(new[] { InputOutput }, InputOutput, 0)]
    public void Full_fsync_must_be_replaced_by_fsync_only_where_it_is_not_supported(int[] results, int expected, int expectedFsyncs)
    {
        Queue<int> full = new(results);
        int fsyncs = 0;

        int error = DiskSync.Sync(full, errors => errors.Dequeue(), _ =>
        {
            fsyncs++;
            return 0;
        });

        Assert.Equal((expected, expectedFsyncs, 0), (error, fsyncs, full.Count));
    }

    [Fact]
    public void Folder_that_cannot_be_synced_must_be_an_error_on_Unix()
    {
        using TemporaryFolder root = new();
        FileSystem.Instance.SyncDirectory(root.Path);

        Exception? error = Record.Exception(() => FileSystem.Instance.SyncDirectory(root.File("missing")));

        Assert.Equal(OperatingSystem.IsWindows() ? null : typeof(StorageException), error?.GetType());
    }
}
