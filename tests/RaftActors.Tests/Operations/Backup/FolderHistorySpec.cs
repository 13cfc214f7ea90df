using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Which streams a restore to a moment needs. It has a gap if the folder lacks one of them, and must not leave it out.</summary>
[Trait("Tier", "Quick")]
public sealed class FolderHistorySpec : IDisposable
{
    private static readonly StreamRow Early = Row(1, "early");
    private static readonly StreamRow Late = Row(2, "late");
    private static readonly StreamRow Catalog = Row(3, "c") with { IsCatalog = true };
    private static readonly StreamRow Tenant = Row(100, "c/t") with { Catalog = new CatalogKey("c", 100, 199) };

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_stream_that_reaches_the_folder_late_must_be_needed_from_the_start_although_a_clock_is_later_set_back()
    {
        History history = Read((100, [Early]), (103, [Late]), (70, []), (130, []));

        Assert.Equal(["early", "late"], NamesAt(history, 101));
    }

    [Fact]
    public void A_catalog_must_be_needed_as_soon_as_one_of_its_tenants_is_in_the_folder()
    {
        History history = Read((100, [Early]), (150, [Tenant]), (155, [Catalog]));

        Assert.Equal(["early"], NamesAt(history, 149));
        Assert.Equal(["early", "c", "c/t"], NamesAt(history, 151));
    }

    private static StreamRow Row(uint id, string name) => new() { Key = new(id, 1, 0), Chain = new(0, 0, null, 0), Name = name };

    private static string[] NamesAt(History history, int second) => [.. history.At(second * 1000L).Select(stream => stream.Label)];

    private History Read(params (int Second, StreamRow[] Rows)[] files)
    {
        string series = Directory.CreateDirectory(_folder.File(FolderLayout.NewSeries(0, 0))).FullName;
        foreach ((int number, (int second, StreamRow[] rows)) in files.Index())
        {
            long time = second * 1000L;
            LogHeader header = new() { Number = number, Time = time, Started = 0, Retention = 600_000, Peers = [], Streams = rows };
            File.WriteAllBytes(Path.Combine(series, FolderLayout.LogFile(number)), LogFile.Encode(header));
        }

        NodeFiles node = new(_folder.Path);
        node.Read(static () => { });
        return new History([node]);
    }
}
