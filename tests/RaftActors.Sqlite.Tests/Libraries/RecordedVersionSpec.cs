using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>The version of SQLite in backups. The samples must never change.</summary>
[Trait("Tier", "Quick")]
public sealed class RecordedVersionSpec
{
    [Theory]
    [InlineData(null, "000000000000000000000000332E35302E3400")]
    [InlineData("shops", "332E35302E3400")]
    public void It_must_only_add_bytes_to_a_stream_record(string? catalog, string added)
    {
        StreamBackup without = new()
        {
            LastIndex = new LogIndex(1),
            TakenAt = DateTimeOffset.UnixEpoch,
            Catalog = catalog is null ? null : new CatalogKey(catalog, 5, 9),
        };
        StreamBackup named = without with { SqliteVersion = "3.50.4" };
        byte[] sample = [.. BackupFormat.Encode(without), .. Convert.FromHexString(added)];

        Assert.Equal(sample, BackupFormat.Encode(named));
        Assert.Equal(named, BackupFormat.DecodeStream([.. sample, 7]));
        Assert.Equal(without, BackupFormat.DecodeStream(BackupFormat.Encode(without)));
    }

    [Fact]
    public void The_note_of_a_restore_must_stay_readable()
    {
        using TemporaryFolder folder = new();
        File.WriteAllText(folder.File("restored"), "77\n812\n3.50.4, 3.53.3\nlater\n");

        Assert.Equal(new RestoredEntries(77, new LogIndex(812), "3.50.4, 3.53.3"), RestoredEntries.In(folder.Path));
    }

    [Theory]
    [InlineData(0, 20, "3.50.4")]
    [InlineData(20, 21, "3.50.4, 3.53.3")]
    [InlineData(39, 50, "3.50.4, 3.53.3")]
    [InlineData(40, 50, "3.53.3")]
    [InlineData(30, 30, null)]
    public void Entries_must_have_the_versions_of_all_members_at_their_time(long after, long last, string? versions) =>
        Assert.Equal(versions, new Timeline([UpdatedAt(20), UpdatedAt(40)], []).SqliteVersionsOf(after, last));

    private static StreamFiles UpdatedAt(long index)
    {
        StreamFiles files = new(new NodeFiles("node"), default);
        for (long end = 0; end <= 50; end += 10)
        {
            files.AddRow(new() { Key = default, Chain = new(0, end, null, 0), SqliteVersion = end < index ? "3.50.4" : "3.53.3" }, end + 1);
        }

        return files;
    }
}
