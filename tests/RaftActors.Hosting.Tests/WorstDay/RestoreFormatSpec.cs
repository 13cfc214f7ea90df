using System.Text;
using System.Text.Json;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.Restoring;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using ZstdSharp;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>Files as releases since 0.7.0 write them. The samples never change.</summary>
public sealed class RestoreFormatSpec
{
    private const long Moment = 1798898579000;

    [Fact]
    public void A_node_s_record_of_its_restores_must_be_read()
    {
        using TemporaryFolder state = new();
        File.WriteAllText(
            state.File("restores"),
            """{"done":[1798898579000],"begun":5,"undone":[{"stream":7,"name":"1_Drop","version":0},{"stream":8,"version":2}]}""");

        RestoreRecord record = RestoreRecord.Read(state.Path);

        Assert.Equal((Moment, 5), (Assert.Single(record.Done), record.Begun));
        Assert.Equal([new(7, "1_Drop", 0), new(8, null, 2)], record.Undone);
    }

    [Theory]
    [InlineData(1, "a:1", "restored to that moment before")]
    [InlineData(2, "a:1", null)]
    [InlineData(3, "a:1", "restored without it")]
    [InlineData(1, "rehearsal:1", null)]
    public void A_receipt_must_stop_only_its_own_node_and_later_ones(uint node, string first, string? reason)
    {
        using TemporaryFolder folder = new();
        File.WriteAllText(folder.File("restored-20270102T140259000Z-0a1b2c3d.json"), """{"node":1,"nodes":{"1":"a:1","2":"b:1"}}""");

        string? found = new RestoreReceipt(node, new() { [1] = first }).WhyNotAgain(folder.Path, Moment);

        Assert.Equal(reason is null, found is null);
        Assert.Contains(reason ?? "", found ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void The_receipt_of_a_rehearsal_must_stop_only_a_rehearsal()
    {
        using TemporaryFolder folder = new();
        File.WriteAllText(folder.File("restored-20270102T140259000Z-0a1b2c3d.json"), """{"node":1,"nodes":{"1":"a:1"},"rehearsal":true}""");
        RestoreReceipt production = new(1, new() { [1] = "a:1" });

        Assert.Null(production.WhyNotAgain(folder.Path, Moment));
        Assert.NotNull((production with { Rehearsal = true }).WhyNotAgain(folder.Path, Moment));
    }

    [Fact]
    public void The_marker_of_a_rehearsal_must_keep_its_format()
    {
        using TemporaryFolder state = new();

        CopyMarker.Prepare(state.Path, CopyMarker.Rehearsal);

        Assert.Equal("RaftActors rehearsal 1\n", File.ReadAllText(state.File("copy")));
        Assert.Equal(CopyMarker.Rehearsal, CopyMarker.Find(state.Path));
    }

    [Fact]
    public void The_frames_of_a_rehearsal_must_have_their_flag()
    {
        FrameIdentity sender = new() { IsRehearsal = true };
        PeerFrameHeader header = new(PeerFrameType.Introduction, new(1), new(2), Term.Zero, LogIndex.Zero, false, default, sender.OfStream);

        PeerFrame frame = PeerFrameHeader.Seal(header.Allocate(0));

        Assert.Equal(0x20, frame.Bytes.Span[31]);
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader read, out _, out _));
        Assert.Equal(header, read);
    }

    [Fact]
    public void The_address_in_a_header_must_be_read()
    {
        const string Sample = """{"number":0,"time":9,"started":1,"retention":10000,"address":"a:1","peers":[],"streams":[]}""";

        Assert.Equal("a:1", JsonSerializer.Deserialize<LogHeader>(Sample, LogFile.Json)!.Address);
    }

    [Fact]
    public void The_summary_of_a_series_must_be_read()
    {
        using TemporaryFolder series = new();
        using Compressor zstd = new();
        File.WriteAllBytes(series.File("headers.json.zst"), zstd.Wrap(Encoding.UTF8.GetBytes("""
            [{"header":{"number":3,"time":9,"started":1,"retention":10000,"peers":[],"streams":[{
            "key":{"id":7,"identity":1,"generation":0},"chain":{"start":0,"end":2,"bytes":40},"max_sql_steps":1000,
            "runs":[{"after":0,"last":2,"first_time":5,"last_time":6,"slack":0,"size":40,"length":30,"checksum":1}],
            "migrations":[{"index":2,"name":"1_Drop","version":0}]}]},"runs_at":100,"length":130}]
            """)));

        StoredHeader stored = SeriesSummary.Read(series.Path)[3];

        Assert.Equal((100, 130), (Assert.Single(stored.Runs()).Offset, stored.Length));
        Assert.Equal((1000, "1_Drop"), (stored.Header.Streams[0].MaxSqlSteps, stored.Header.Streams[0].Migrations![0].Name));
    }
}
