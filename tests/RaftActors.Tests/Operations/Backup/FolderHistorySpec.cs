using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Which history and streams a restore needs. It has a gap if the folder lacks a stream, and must not leave it out.</summary>
[Trait("Tier", "Quick")]
public sealed class FolderHistorySpec : IDisposable
{
    private const string Survivor = "node-1-0000000a";
    private const string Lost = "node-2-0000000b";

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

    // A member with an old disk has another identity, and never reaches a leader.
    [Fact]
    public void A_placeholder_that_begins_after_the_backups_of_its_stream_must_not_count_as_its_newest_timeline()
    {
        StreamRow stray = Early with { Key = new(1, 2, 0), Chain = Chain.None };

        History history = Read((100, [Early]), (150, [stray]), (160, []));

        Assert.Equal(Early.Key, Assert.Single(history.Timelines).Row.Key);
    }

    [Fact]
    public async Task The_survivor_of_a_forced_recovery_must_be_chosen_when_its_earlier_files_have_expired()
    {
        FolderIndex index = await ReadSurvivorAsync(identity: 1, lostAt: 20);

        Assert.Equal([Lost, Survivor], index.Histories.Select(history => history.Name));
        Assert.Equal(Survivor, index.Choose(new()).Name);
        Assert.Equal(Survivor, index.Choose(new() { Until = 750_000 }).Name);
        Assert.Equal(Lost, index.Choose(new() { Until = 15_000 }).Name);
    }

    [Theory]
    [InlineData(2, 20)]
    [InlineData(1, 750)]
    public async Task The_operator_must_choose_if_the_other_nodes_are_another_cluster_or_have_gone_on(uint identity, int lostAt)
    {
        FolderIndex index = await ReadSurvivorAsync(identity, lostAt);

        Assert.Contains("--history", Assert.Throws<BackupException>(() => index.Choose(new())).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(750)]
    [InlineData(900)]
    public async Task The_survivor_must_be_chosen_although_the_excluded_nodes_write_files_without_a_leader(int lostAt)
    {
        FolderIndex index = await ReadSurvivorAsync(identity: 1, lostAt, hasLeader: false);

        Assert.Equal(Survivor, index.Choose(new()).Name);
        Assert.Equal(Survivor, index.Choose(new() { Until = 720_000 }).Name);
        Assert.Equal(Survivor, index.Choose(new() { Until = 950_000, MayBeAfterEnd = true }).Name);
        Assert.Equal(Lost, index.Choose(new() { Until = 15_000 }).Name);
    }

    [Theory]
    [InlineData(15, false, Lost)]
    [InlineData(780, false, Survivor)]
    [InlineData(780, true, Survivor)]
    public async Task The_side_of_a_forced_recovery_that_has_the_moment_must_be_chosen(int second, bool mayBeAfterEnd, string expected)
    {
        FolderIndex index = await ReadSurvivorAsync(identity: 1, lostAt: 750);

        Assert.Equal(expected, index.Choose(new() { Until = second * 1000L, MayBeAfterEnd = mayBeAfterEnd }).Name);
    }

    [Theory]
    [InlineData(1, 750, 720)]
    [InlineData(1, 900, 950)]
    [InlineData(2, 750, 15)]
    [InlineData(2, 750, 780)]
    public async Task The_operator_must_choose_if_both_sides_or_neither_have_the_moment_or_they_are_two_clusters(
        uint identity, int lostAt, int second)
    {
        FolderIndex index = await ReadSurvivorAsync(identity, lostAt);
        RestoreTarget target = new() { Until = second * 1000L, MayBeAfterEnd = true };

        Assert.Contains("Choose one", Assert.Throws<BackupException>(() => index.Choose(target)).Message, StringComparison.Ordinal);
    }

    // The remaining nodes have restarted since, so nothing but the identity links their files to it.
    [Fact]
    public async Task The_old_folder_of_a_lost_disk_must_be_chosen_only_for_its_own_moments()
    {
        Write(Lost, (10, [Early]), (20, []));
        Write(Survivor, startedAt: 690, (700, [Early]), (800, []));

        FolderIndex index = await ReadIndexAsync();

        Assert.Equal([Lost, Survivor], index.Histories.Select(history => history.Name));
        Assert.Equal(Survivor, index.Choose(new()).Name);
        Assert.Equal(Survivor, index.Choose(new() { Until = 900_000, MayBeAfterEnd = true }).Name);
        Assert.Equal(Survivor, index.Choose(new() { Until = 750_000 }).Name);
        Assert.Equal(Lost, index.Choose(new() { Until = 15_000 }).Name);
    }

    // In the first case the cluster has started from old copies of its disks. In the second, the later files are of excluded nodes.
    [Theory]
    [InlineData(650, 0)]
    [InlineData(20, 1)]
    public async Task The_operator_must_choose_if_the_later_files_may_lack_writes_of_the_earlier_ones(int endedAt, uint generation)
    {
        Write(Lost, (10, [Early with { Key = new(1, 1, generation) }, Late]), (endedAt, []));
        Write(Survivor, startedAt: 690, (700, [Early, Late]), (800, []));

        FolderIndex index = await ReadIndexAsync();

        Assert.Contains("--history", Assert.Throws<BackupException>(() => index.Choose(new())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_whole_backup_of_a_removed_node_must_be_found_after_its_log_files_have_expired()
    {
        string file = $"{Lost}/{FolderLayout.Wholes}/{FolderLayout.NewWhole(Early.Key, 5, 20_000)}";
        Directory.CreateDirectory(Path.GetDirectoryName(_folder.File(file))!);
        await File.WriteAllBytesAsync(_folder.File(file), []);
        Write(Survivor, (700, [Early with { Chain = new(5, 5, new(5, 20_000, 0, 0, file), 0), Term = 1 }]), (800, []));

        History history = Assert.Single((await ReadIndexAsync()).Histories);

        Assert.Equal(Survivor, history.Name);
        Assert.Equal([(700_000L, 800_000L)], history.Periods(new()));
    }

    /// <summary>A row whose chain begins with the empty state. Without that, it would be a placeholder.</summary>
    private static StreamRow Row(uint id, string name) =>
        new() { Key = new(id, 1, 0), Chain = new(0, 0, new(0, 0, 0, 0, null), 0), Name = name };

    private static string[] NamesAt(History history, int second) => [.. history.At(second * 1000L).Select(stream => stream.Label)];

    private Task<FolderIndex> ReadSurvivorAsync(uint identity, int lostAt, bool hasLeader = true)
    {
        Write(Lost, (10, [Early]), (lostAt, hasLeader ? [Early with { Term = 2 }] : []));
        Write(Survivor, (700, [Early with { Key = new(1, identity, 1), Term = 1L << 40 }]), (800, []));
        return ReadIndexAsync();
    }

    private Task<FolderIndex> ReadIndexAsync() => FolderIndex.ReadAsync([_folder.Path], false, null, CancellationToken.None);

    private History Read(params (int Second, StreamRow[] Rows)[] files)
    {
        Write(Survivor, files);
        NodeFiles node = new(_folder.File(Survivor));
        node.Read(_ => { }, usesSummaries: false);
        return new History([node]);
    }

    private void Write(string node, params (int Second, StreamRow[] Rows)[] files) => Write(node, startedAt: 0, files);

    private void Write(string node, int startedAt, params (int Second, StreamRow[] Rows)[] files)
    {
        long started = startedAt * 1000L;
        string series = Directory.CreateDirectory(Path.Combine(_folder.File(node), FolderLayout.NewSeries(0, 0))).FullName;
        foreach ((int number, (int second, StreamRow[] rows)) in files.Index())
        {
            long time = second * 1000L;
            LogHeader header = new() { Number = number, Time = time, Started = started, Retention = 600_000, Peers = [], Streams = rows };
            File.WriteAllBytes(Path.Combine(series, FolderLayout.LogFile(number)), LogFile.Encode(header));
        }
    }
}
