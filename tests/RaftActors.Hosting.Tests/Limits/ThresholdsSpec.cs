using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Limits;

/// <summary>When disk space and file descriptors count as used up.</summary>
[Trait("Tier", "Quick")]
public sealed class ThresholdsSpec
{
    private const long MiB = 1 << 20;

    private long _freeMiB;

    [Theory]
    [InlineData(2_000_000, 2000, "auto", false, DiskSpace.Enough)]
    [InlineData(2_000_000, 200, "auto", true, DiskSpace.Enough)]
    [InlineData(2_000_000, 127, "auto", true, DiskSpace.Full)]
    [InlineData(100, 20, "auto", false, DiskSpace.Enough)]
    [InlineData(100, 6, "auto", true, DiskSpace.Enough)]
    [InlineData(100, 1, "auto", true, DiskSpace.Exhausted)]
    [InlineData(100, 0, "0", false, DiskSpace.Enough)]
    [InlineData(100_000, 2000, "2GiB", true, DiskSpace.Full)]
    internal void Thresholds_must_suit_large_and_small_disks(long totalMiB, long freeMiB, string setting, bool isLow, DiskSpace space)
    {
        Volume disk = new("journal", "data", FloorOf(setting), _ => new(freeMiB * MiB, totalMiB * MiB));
        disk.Update();
        Assert.Equal((isLow, space), (disk.IsLow, disk.Space));
    }

    [Fact]
    public void Setting_must_be_a_size() => Assert.Throws<RaftConfigurationException>(() => FloorOf("5%"));

    [Fact]
    public void Each_state_must_end_above_where_it_began()
    {
        Volume disk = Disk();
        Assert.Equal(
            "Enough Full Full Exhausted Exhausted Full Full Enough",
            string.Join(' ', ((long[])[100, 99, 25, 24, 33, 34, 149, 150]).Select(free => At(disk, free))));
    }

    [Fact]
    public void Copy_must_not_make_a_disk_full_but_may_compact_one_that_is()
    {
        Volume disk = Disk();
        _freeMiB = 500;
        Assert.Throws<IOException>(() => disk.Require(400 * MiB));
        long keep = disk.Require(MiB);
        _freeMiB = 125;
        Assert.Throws<IOException>(() => disk.Require(MiB, keep));
        _freeMiB = 90;
        Assert.Equal(50 * MiB, disk.Require(40 * MiB));
    }

    [Fact]
    public void Reserve_must_be_released_when_the_disk_has_stopped_filling_and_at_a_start()
    {
        using TemporaryFolder folder = new();
        ReserveFile reserve = new(folder.Path);
        Assert.Equal([false, true, true, true, false, false, true], ((long[])[1L << 40, 200, 20, 0, 0, 199, 200]).Select(IsHeldAt));
        reserve = new ReserveFile(folder.Path);
        Assert.False(IsHeldAt(0));

        bool IsHeldAt(long free)
        {
            reserve.Adjust(free, floor: 100);
            return File.Exists(folder.File(ReserveFile.Name));
        }
    }

    [Fact]
    public void Stores_that_open_at_the_same_time_must_leave_the_reserve()
    {
        OpenFiles files = new(() => new FileUsage(Open: 300, Limit: 1200));
        files.Update();
        Assert.Equal((900 - 320) / OpenFiles.ForEachStore, files.RoomForNewStores);
        Assert.Equal((900 - 256) / OpenFiles.ForEachStore, Enumerable.Range(0, 1000).Count(_ => files.TryBeginOpening(isDeclared: false)));
        files.EndOpening();
        Assert.True(files.TryBeginOpening(isDeclared: false));
        Assert.False(files.HasRoom);
        Assert.True(files.TryBeginOpening(isDeclared: true));
    }

    private static long? FloorOf(string setting) =>
        new RaftSettings(ConfigurationFactory.ParseString($"raft-actors.min-free-disk-space = \"{setting}\"")).MinFreeDiskSpace;

    private Volume Disk() => new("journal", "data", null, _ => new(_freeMiB * MiB, 2000 * MiB));

    private DiskSpace At(Volume disk, long freeMiB)
    {
        _freeMiB = freeMiB;
        disk.Update();
        return disk.Space;
    }
}
