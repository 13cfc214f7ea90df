using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Members.Node.Readers;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>What a member keeps of its events, in memory and on disk. Never change a sample.</summary>
[Trait("Tier", "Quick")]
public sealed class EventStorageSpec
{
    private const string Events = "01AB" + "02CDEF";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Compaction_must_drop_events_but_those_that_a_reader_holds(bool isOnDisk)
    {
        TableMember member = new(isOnDisk ? new MemoryRecords() : null);
        member.Batch(() => Hold(member, 30));
        Emit(member, 1, 100);

        member.Tables.Get<ReaderTable>().ForgetUpTo(new LogIndex(80));
        Emit(member, 101, 110);
        Assert.Equal((30, 31, 80), Kept(member));

        member.Batch(() => Hold(member, 105));
        Emit(member, 111, 120);
        Assert.Equal((80, 81, 40), Kept(member));
        Assert.Equal(0, member.Warnings);
    }

    [Theory]
    [InlineData(false, 16)]
    [InlineData(true, 64)]
    public void Reader_beyond_the_limit_must_be_named_once_and_then_hold_nothing(bool isOnDisk, int mebibytes)
    {
        TableMember member = new(isOnDisk ? new MemoryRecords() : null);
        member.Options = TableMember.Defaults with { SnapshotReservedForReaders = 64 << 20 };
        member.Batch(() => Hold(member, 0));
        for (int index = 1; index <= 70; index++)
        {
            Emit(member, index, index, bytes: (1 << 20) - 100);
        }

        Assert.Equal((70 - mebibytes, 71 - mebibytes, mebibytes), Kept(member));
        Assert.Equal(1, member.Warnings);

        member.Tables.Get<ReaderTable>().ForgetUpTo(new LogIndex(70));
        Emit(member, 71, 100);
        Assert.Equal((70, 71, 30), Kept(member));
    }

    [Fact]
    public void Snapshot_must_hold_the_reserve_and_what_readers_need_and_not_all_since_the_previous_one()
    {
        TableMember member = new() { Options = TableMember.Defaults with { SnapshotReservedEntries = 10 } }, copy = new();
        member.Batch(() => Hold(member, 50));
        Emit(member, 1, 100);
        copy.Tables.Load(member.Tables.Save(), new LogIndex(100));
        copy.Publish();
        Assert.Equal((50, 51, 50), Kept(copy));

        member.Batch(() => Hold(member, 100));
        copy.Tables.Load(member.Tables.Save(), new LogIndex(100));
        copy.Publish();
        Assert.Equal((90, 91, 10), Kept(copy));
    }

    [Fact]
    public void Batch_on_disk_must_not_pay_for_a_whole_backlog()
    {
        TableMember member = new(new MemoryRecords());
        Emit(member, 1, 5000);
        member.Tables.Get<ReaderTable>().ForgetUpTo(new LogIndex(5000));

        Assert.InRange(Emit(member, 5001, 5001), 1, 200);
        Assert.Equal(Kept(member), Kept(new TableMember(member.Records, 5001)));
    }

    [Fact]
    public void Stored_forms_of_release_0_4_0_must_be_written_and_read()
    {
        const string Section = "0000000000000000" + "01000000" + "0700000000000000" + "05" + Events;
        TableMember inMemory = new(), onDisk = new(new MemoryRecords()), loaded = new();
        inMemory.Batch(() => inMemory.Events.Add(new LogIndex(7), EmittedEvents.Join([[0xAB], [0xCD, 0xEF]])));
        onDisk.Batch(() => onDisk.Events.Add(new LogIndex(7), Convert.FromHexString(Events)));
        loaded.Tables.Load([new SnapshotSection(9, Convert.FromHexString(Section))], new LogIndex(7));

        Assert.Equal(Section, Convert.ToHexString(inMemory.Tables.Save().Single(section => section.Kind == 9).Bytes.Span));
        Assert.Equal([[0xAB], [0xCD, 0xEF]], EmittedEvents.Split(loaded.Events.After(0).Single().Events));
        Assert.Superset(
            new HashSet<string> { "0206:" + "0100000000000000" + "3500000000000000", "0A" + "0000000000000007:" + Events },
            onDisk.Records!.Content.Select(r => $"{Convert.ToHexString(r.Key)}:{Convert.ToHexString(r.Value)}").ToHashSet());
    }

    [Fact]
    public void Early_events_must_be_stored_and_sent_apart_from_the_others()
    {
        const string Seven = "0700000000000000";
        byte[] early = Convert.FromHexString(Events);
        TableMember inMemory = new(), onDisk = new(new MemoryRecords()), loaded = new();
        Array.ForEach([inMemory, onDisk], member => member.Batch(() => member.Events.Add(new LogIndex(7), [], early)));
        SnapshotSection[] sections = [.. inMemory.Tables.Save().Where(section => section.Kind is 9 or 10)];
        loaded.Tables.Load([.. sections], new LogIndex(7));

        Assert.Equal(
            ["0000000000000000" + "01000000" + Seven + "00", "01000000" + Seven + "05" + Events],
            sections.Select(section => Convert.ToHexString(section.Bytes.Span)));
        Assert.Superset(
            new HashSet<string> { "0A" + "0000000000000007:", "0B" + "0000000000000007:" + Events },
            onDisk.Records!.Content.Select(r => $"{Convert.ToHexString(r.Key)}:{Convert.ToHexString(r.Value)}").ToHashSet());
        Assert.All([loaded, new(onDisk.Records, 7)], m => Assert.Equal([0, .. early], m.Events.After(0).Single().Both));

        PageQuery query = new(new LogIndex(6), PageContent.CommandsAndEvents);
        EntryBatch batch = EntryBatch.Create(new Term(1), new LogIndex(7), [new(EntryKind.Normal, new byte[] { 0xEE })]);
        CommandPage page = new([batch], new LogIndex(7), new LogIndex(7), []) { Events = new() { [7] = new(7, [], early) } };
        ReadCompleted reply = Assert.IsType<ReadCompleted>(PageReply.Encode(query, new PendingCommandPage.Found(page), 1000));
        Assert.Equal("09" + "02" + "0600000000000000" + "00000000" + "01", Convert.ToHexString(query.Encode()));
        Assert.Equal(query, PageQuery.Decode(query.Encode()));
        Assert.Equal(Seven + "01EE" + "06" + "00" + Events, Convert.ToHexString(PageReply.Decode(reply.Result).Part.Span));

        onDisk.Batch(() => onDisk.Events.ForgetUpTo(new LogIndex(7)));
        Assert.DoesNotContain(onDisk.Records.Content, record => record.Key[0] is 10 or 11);
    }

    [Fact]
    public void Page_query_and_reply_must_be_written_and_read()
    {
        const string Query = "09" + "02" + "0600000000000000" + "00000000" + "01", Page = "0700000000000000" + "01EE" + "05" + Events;
        PageQuery query = new(new LogIndex(6), PageContent.CommandsAndEvents);
        EntryBatch batch = EntryBatch.Create(new Term(1), new LogIndex(7), [new(EntryKind.Normal, new byte[] { 0xEE })]);
        CommandPage page = new([batch], new LogIndex(7), new LogIndex(7), [])
        {
            Events = new() { [7] = new(7, Convert.FromHexString(Events)) },
        };
        string checksum = Convert.ToHexString(BitConverter.GetBytes(Crc32C.Compute(Convert.FromHexString(Page))));

        ReadCompleted reply = Assert.IsType<ReadCompleted>(PageReply.Encode(query, new PendingCommandPage.Found(page), 1000));

        Assert.Equal(Query, Convert.ToHexString(query.Encode()));
        Assert.Equal(query, PageQuery.Decode(Convert.FromHexString(Query + "FF")));
        Assert.Null(PageQuery.Decode(Convert.FromHexString(Query[..^2])));
        Assert.Equal("00" + "0700000000000000" + "10000000" + checksum + Page, Convert.ToHexString(reply.Result.Span));
        Assert.Equal(Page, Convert.ToHexString(PageReply.Decode(reply.Result).Part.Span));
    }

    [Fact]
    public void Parts_of_a_large_command_must_come_from_one_encoding_that_is_dropped_after_the_last()
    {
        const int MaxBytes = 1000;
        PageQuery query = new(new LogIndex(6), PageContent.CommandsAndEvents);
        byte[] command = [.. Enumerable.Range(0, 10 * MaxBytes).Select(i => (byte)(0xEE + i))];
        EntryBatch batch = EntryBatch.Create(new Term(1), new LogIndex(7), [new(EntryKind.Normal, command)]);
        PendingCommandPage.Found found = new(new CommandPage([batch], new LogIndex(7), new LogIndex(7), []));
        SplitPage split = new();

        ReadAnswer first = PageReply.Encode(query, found, MaxBytes, whole => split.Keep(query, whole, TimeSpan.Zero));

        PageReply reply = PageReply.Decode(((ReadCompleted)first).Result);
        Assert.Null(split.TryContinue(new PageQuery(new LogIndex(5), query.Content, reply.Part.Length), MaxBytes, TimeSpan.Zero));
        for (int offset = reply.Part.Length; offset < reply.Size; offset += reply.Part.Length)
        {
            query = query with { Offset = offset };
            ReadOnlyMemory<byte> kept = split.TryContinue(query, MaxBytes, TimeSpan.Zero)!.Result;
            Assert.Equal(((ReadCompleted)PageReply.Encode(query, found, MaxBytes)).Result.ToArray(), kept.ToArray());
            reply = PageReply.Decode(kept);
        }

        Assert.True(query.Offset > 9 * MaxBytes);
        Assert.Null(split.TryContinue(query, MaxBytes, TimeSpan.Zero));
    }

    private static void Hold(TableMember member, long position) =>
        member.Tables.Admit(new CommandEnvelope(null, 0, EnvelopeKind.Reader, position, "outbox", default));

    private static long Emit(TableMember member, int first, int last, int bytes = 10) => member.Batch(() =>
    {
        for (int index = first; index <= last; index++)
        {
            member.Events.Add(new LogIndex(index), new byte[bytes]);
        }
    });

    private static (long After, long First, int Count) Kept(TableMember member) =>
        (member.Readers.EventsAfter!.Value, member.Events.After(0).First().Index, member.Events.After(0).Count());
}
