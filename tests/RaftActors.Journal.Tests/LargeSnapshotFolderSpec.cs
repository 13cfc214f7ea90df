using RaftActors.Journal.Snapshots;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A snapshot of 5 GB is 10,000 files in one folder, each of which is asked for by its number.</summary>
[Trait("Tier", "Quick")]
public sealed class LargeSnapshotFolderSpec : IDisposable
{
    private const string Id = "blocks";

    private readonly TemporaryFolder _folder = new();
    private readonly FaultyFiles _files = new();
    private readonly SnapshotDirectory _directory;

    public LargeSnapshotFolderSpec()
    {
        _directory = new SnapshotDirectory(_files, _folder.File("snapshots"), fsync: false);
        SaveBlocks(0, FolderIndex.MinFiles + 10);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Work_must_grow_only_in_proportion_to_the_number_of_blocks()
    {
        const int Blocks = 1500;
        int before = _files.Listed;

        SaveBlocks(1000, Blocks);
        Assert.All(Enumerable.Range(1000, Blocks), block => Assert.Single(_directory.Find(Id, block)));
        Assert.All(Enumerable.Range(1000, Blocks), block => _directory.Delete(Id, _ => true, block));

        Assert.InRange(_files.Listed - before, 0, 20 * Blocks);
        Assert.Equal(FolderIndex.MinFiles + 10, _directory.Find(Id).Count);
    }

    [Fact]
    public void Replaced_block_must_be_found_only_in_its_new_form()
    {
        SaveBlocks(7, 1, ticks: 2);

        Assert.Equal(2, Assert.Single(_directory.Find(Id, 7)).Ticks);
    }

    [Fact]
    public void Files_that_an_operator_takes_away_and_puts_back_must_be_noticed_at_once()
    {
        string path = Assert.Single(_directory.Find(Id, 7)).Path;

        File.Move(path, _folder.File("aside"));
        Assert.Empty(_directory.Find(Id, 7));
        File.Move(_folder.File("aside"), path);
        Assert.Single(_directory.Find(Id, 7));
    }

    // As a stream does it.
    private void SaveBlocks(int first, int count, long ticks = 1)
    {
        for (int block = first; block < first + count; block++)
        {
            _directory.Delete(Id, _ => true, block);
            _directory.Save(new SnapshotHeader(Id, block, ticks, 1, "", 1), [42]);
        }
    }
}
