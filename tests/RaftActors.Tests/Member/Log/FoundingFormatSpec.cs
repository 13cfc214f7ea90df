using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Network.Frames;
using RaftActors.Persistence;
using RaftActors.Remoting;

namespace RaftActors.Tests.Members.Log;

/// <summary>The byte forms of the founding record, frozen.</summary>
[Trait("Tier", "Quick")]
public sealed class FoundingFormatSpec
{
    private const string Incarnation = "0100000007000000000000000200000003130000000101000100000000000000000300683a3100001491cd19";

    private const string Compaction =
        "0100000002000000000000000900000000000000020000000000000009000000000000000200000000000000090000000000000002000000"
        + "0000000001000000130000000101000100000000000000000300683a31000000000000000000000000000000000000070000000000000000"
        + "0000000200000003130000000101000100000000000000000300683a310000794ba1d1";

    private const string Body =
        "050000000000000007000000efcdab00130000000101000100000000000000000300683a3100000200000003130000000101000100000000"
        + "000000000300683a310000";

    private const string BodyWithFile =
        "05000000000000007300000000000000050000000100000000130000000101000100000000000000000300683a310000"
        + "8977665544332211030000000900000000000000";

    private static readonly StreamMembership Founders = new([new Member(new NodeId(1), MemberKind.Voter, "h:1")]);
    private static readonly Founding Sample = new(new NodeId(2), Founders, IsExact: true, Joins: true);

    [Fact]
    public void Incarnation_must_carry_it()
    {
        Assert.Equal(Incarnation, Convert.ToHexStringLower(IncarnationRecords.Write(new IncarnationTaken(7) { Founding = Sample })));
        object? read = IncarnationRecords.Read(Convert.FromHexString(Incarnation), "I1");
        MustBeSample(Assert.IsType<IncarnationTaken>(Assert.IsType<JournaledIncarnation>(read).Event).Founding);
    }

    [Fact]
    public void Compaction_must_carry_it()
    {
        EntryId last = new(new Term(2), new LogIndex(9));
        LogCompacted compaction = new(new SnapshotInfo(last, Founders), last, last, new TermState(last.Term, new NodeId(1)));
        Assert.Equal(Compaction, Convert.ToHexStringLower(SnapshotRecords.Write(compaction with { Incarnation = 7, Founding = Sample })));
        MustBeSample(Assert.IsType<JournaledCompaction>(SnapshotRecords.Read(Convert.FromHexString(Compaction), "S1")).Compaction.Founding);
    }

    [Fact]
    public void Introduction_must_carry_it_and_be_refused_when_cut_short()
    {
        Introduction sent = new(Term.Zero, 5, Asks: true, []) { Membership = Founders, Founding = Sample, LogIdentity = new(0xABCDEF) };
        PeerFrame frame = IntroductionBody.Encode(sent, new StreamId(0), new NodeId(2), new NodeId(1), default);
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _));
        Assert.Equal(Body, Convert.ToHexStringLower(body.Span));
        Assert.True(IntroductionBody.TryDecode(header, body.Span, out PeerMessage? message, out _));
        Introduction read = Assert.IsType<Introduction>(message);
        Assert.Equal((sent.LogIdentity, "voters 1"), (read.LogIdentity, read.Membership!.ToString()));
        MustBeSample(read.Founding);
        Assert.All(Enumerable.Range(0, body.Length), n => Assert.False(IntroductionBody.TryDecode(header, body.Span[..n], out _, out _)));
    }

    [Fact]
    public void Introduction_must_carry_a_veto_as_flag_8()
    {
        Introduction sent = new(Term.Zero, 5, Asks: true, []) { Membership = StreamMembership.Empty, VetoesFounding = true };
        PeerFrame frame = IntroductionBody.Encode(sent, new StreamId(0), new NodeId(2), new NodeId(1), default);
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _));
        Assert.Equal("05000000000000000b000000", Convert.ToHexStringLower(body.Span[..12]));
        Assert.True(IntroductionBody.TryDecode(header, body.Span, out PeerMessage? message, out _));
        Assert.True(Assert.IsType<Introduction>(message).VetoesFounding);
    }

    [Fact]
    public void Introduction_must_carry_a_file_to_import_and_show_earlier_releases_no_list()
    {
        FoundingFile file = new(0x1122334455667789, Version: 3, Rows: 9);
        Introduction sent =
            new(Term.Zero, 5, Asks: true, []) { Membership = Founders, ComparesFiles = true, DefersFounding = true, File = file };
        PeerFrame frame = IntroductionBody.Encode(sent, new StreamId(0), new NodeId(2), new NodeId(1), default);
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out _));
        Assert.Equal(BodyWithFile, Convert.ToHexStringLower(body.Span));
        Assert.True(IntroductionBody.TryDecode(header, body.Span, out PeerMessage? message, out _));
        Introduction read = Assert.IsType<Introduction>(message);
        Assert.Equal((true, true, file, "voters 1"), (read.ComparesFiles, read.DefersFounding, read.File, read.Membership!.ToString()));
        Assert.All(Enumerable.Range(0, body.Length), n => Assert.False(IntroductionBody.TryDecode(header, body.Span[..n], out _, out _)));

        // Release 0.7.0 reads the lower four flags.
        byte[] known = body.ToArray();
        known[8] &= 0x0F;
        Assert.True(IntroductionBody.TryDecode(header, known, out message, out _));
        Assert.Empty(Assert.IsType<Introduction>(message).Membership!.Members);
    }

    private static void MustBeSample(Founding? read)
    {
        Assert.Equal(Founders.Members[0], Assert.Single(read!.Membership.Members));
        Assert.Equal(Sample, read with { Membership = Founders });
    }
}
