using System.Text;
using RaftActors.Tests.Shared;
using WalShipping;

namespace RaftActors.Journal.Tests.PostgreSql;

/// <summary>The edges of a promotion, which a real server meets only by chance.</summary>
[Trait("Tier", "Quick")]
public sealed class TimelineHistorySpec : IDisposable
{
    private static readonly DatabaseIdentity Database = new(7, 1 << 20);

    private readonly TemporaryFolder _archive = new();

    public void Dispose() => _archive.Dispose();

    [Theory]
    [InlineData(1, "000000020000000300000FFF")]
    [InlineData(16, "0000000200000003000000FF")]
    [InlineData(32, "00000002000000030000007F")]
    public void Segment_names_must_follow_the_segment_size(uint mebibytes, string name) =>
        Assert.Equal(name, new DatabaseIdentity(7, mebibytes << 20).FileOf(2, 0x3_FFFF_FFFF));

    [Theory]
    [InlineData(1000, 1000, 1400)]
    [InlineData(8000, 8000, 8424)]
    [InlineData(8192, 8216, 8616)]
    [InlineData(0, 40, 440)]
    public void A_timeline_may_drop_a_torn_record_but_no_whole_one(ulong branch, int recordStart, ulong recordEnd)
    {
        byte[] segment = new byte[Database.SegmentSize];
        BitConverter.GetBytes(8192).CopyTo(segment, 36);
        BitConverter.GetBytes(400).CopyTo(segment, recordStart);
        File.WriteAllBytes(_archive.File(Database.FileOf(1, 0)), segment);

        Assert.Equal(branch, Follow($"1\t0/{branch:X}\tpromoted\n", recordEnd - 1));
        Assert.Throws<InvalidDataException>(() => Follow($"1\t0/{branch:X}\tpromoted\n", recordEnd));
    }

    [Theory]
    [InlineData("1\t0/300000\tpromoted\n", "leaves a gap")]
    [InlineData("1\t0/1000\tpromoted\n\n2\t0/2000\tpromoted\n", "branches from timeline 2")]
    public void A_timeline_that_skips_WAL_must_be_refused(string history, string reason) =>
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(() => Follow(history, 0x1000)).Message, StringComparison.Ordinal);

    private ulong Follow(string history, ulong end) =>
        TimelineHistory.BranchPoint(Encoding.UTF8.GetBytes(history), new ArchivePosition(Database, 1, end), _archive.Path);
}
