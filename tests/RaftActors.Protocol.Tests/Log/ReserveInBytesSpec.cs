using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Log;

/// <summary>
/// What the log keeps behind a snapshot is bounded in bytes, not only in entries: large values must not fill disk and memory.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class ReserveInBytesSpec
{
    private const int ValueBytes = 100_000;

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(300_000L)]
    public void Large_entries_behind_a_snapshot_are_kept_up_to_the_bound_only(long inMemory)
    {
        CoreDriver leader = WithHundredEntries(Options(Voters(1)) with
        {
            ReservedBytes = 20 * ValueBytes,
            MaxLogBytesInMemory = inMemory,
            SpareLogBytesInMemory = 0,
        });

        Snapshot(leader, 0);

        // What is only on disk is known by the megabyte.
        Assert.InRange(leader.Core.LogBase.Index.Value, inMemory == long.MaxValue ? 80 : 70, 82);
    }

    [Fact]
    public void As_much_as_the_snapshot_has_is_kept()
    {
        CoreDriver leader = WithHundredEntries(Options(Voters(1)) with { ReservedBytes = 0 });

        Snapshot(leader, 50 * ValueBytes);

        Assert.InRange(leader.Core.LogBase.Index.Value, 50, 52);
    }

    [Fact]
    public void The_reserve_of_a_very_large_state_stays_small_enough_for_a_quick_start()
    {
        CoreDriver leader = WithHundredEntries(Options(Voters(1)) with { ReservedBytes = 0 }, valueBytes: 1 << 20);

        Snapshot(leader, 2L << 30);

        Assert.InRange(leader.Core.LogBase.Index.Value, 100 - 66, 100 - 62);
    }

    [Theory]
    [InlineData(0, 90)]
    [InlineData(30 * ValueBytes, 70)]
    [InlineData(500 * ValueBytes, 0)]
    public void A_low_disk_keeps_no_more_than_the_snapshot_has_or_a_megabyte(long snapshotBytes, long logBase)
    {
        CoreDriver leader = WithHundredEntries(Options(Voters(1)) with { ReservedBytes = 80 * ValueBytes });

        Snapshot(leader, snapshotBytes, isDiskLow: true);

        Assert.InRange(leader.Core.LogBase.Index.Value, logBase, logBase + 2);
    }

    private static CoreDriver WithHundredEntries(RaftOptions options, int valueBytes = ValueBytes)
    {
        CoreDriver leader = Leading(options);
        while (leader.Core.LastEntry.Index.Value < 100)
        {
            leader.ProposeDurably(new string('x', valueBytes));
            leader.Step(new RaftInput.Applied(leader.Core.LastEntry.Index));
        }

        return leader;
    }

    private static void Snapshot(CoreDriver leader, long bytes, bool isDiskLow = false)
    {
        leader.Step(new RaftInput.SnapshotTaken(leader.Core.DescribeSnapshot(new LogIndex(100))!) { Bytes = bytes, IsDiskLow = isDiskLow });
        leader.Confirm();
    }
}
