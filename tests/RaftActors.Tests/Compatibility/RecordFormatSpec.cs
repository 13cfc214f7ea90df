using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Tests.Members.FsmCaller;

namespace RaftActors.Tests.Compatibility;

/// <summary>The runtime's records in the store of a state on disk, as release 0.4.0 writes them. Never change a sample.</summary>
[Trait("Tier", "Quick")]
public sealed class RecordFormatSpec
{
    private const string Zero = "0000000000000000";
    private const string One = "0100000000000000";
    private const string Two = "0200000000000000";
    private const string Seven = "0700000000000000";
    private const string Nine = "0900000000000000";

    private static readonly StorePosition Position = new(new StreamIdentity(0xAABBCCDD), 7, new EntryId(new Term(2), new LogIndex(9)));
    private static readonly LogRules Rules = new(2, 1, [new LogIndex(7)]) { Schema = [0xEE] };

    private static readonly (string Key, string Value)[] Frozen =
    [
        ("00", "01000000" + "DDCCBBAA" + Seven + Two + Nine),
        ("01", "02000000" + "01" + "01000000" + Seven + "01000000EE"),
        ("0200", Seven),
        ("0201", "204E000000000000" + One + "915F010000000000" + "7D92000000000000"),
        ("0202", Two),
        ("0203", Two + "8400000000000000" + "EFD2C94D9BC5E254"),
        ("0204", Zero + Two + "8300000000000000" + "268EC53C996E85EE" + Zero + Zero + Zero),
        ("03" + "0000000000000001", One + Seven + Two + Two + "01000000" + "03000000" + "04000000" + One + "01000000"),
        ("03" + "0000000000000001" + "0000000000000005", "0500000000000000" + One + Two + "00000000" + "01000000" + "EF"),
        ("0472", Two),
        ("05" + "0000000000000003", "0300000000000000" + "02000000" + "00AC02"),
        ("06" + "0000000000000009" + "0000000000000001", "0174" + "01AB" + "00"),
        ("06" + "0000000000000009" + "0000000000000002", "0175" + "01AB" + "01" + "01AC"),
        ("0774", Nine + One + "4200000000000000"),
        ("0775", Nine + Two + "4200000000000000"),
        ("08" + Zero, Seven + Zero + Zero + Seven + "01CD" + "04412F4220"),
        ("08" + "0000000000000001", Seven + "4200000000000000" + "17A28330C7F9E022" + Seven + "00" + "00"),
        ("096B", Zero),
        ("096C", One),
    ];

    [Fact]
    public void Failed_timer_must_be_written_as_frozen_and_counted_in_the_summary()
    {
        MemoryRecords records = new();
        TableMember member = new(records);

        member.Batch(() => member.Timers.KeepFailed(new CommandEnvelope(7, 0, EnvelopeKind.Timer, 0, "t", new byte[] { 0xAB }), false));

        Assert.Equal("0174" + "01AB" + "00", ValueOf("06" + "7FFFFFFFFFFFFFFE" + "0000000000000001"));
        Assert.Equal("FEFFFFFFFFFFFF7F" + One + "4200000000000000", ValueOf("0774"));
        Assert.Equal(One, ValueOf("0203")[48..]);

        string ValueOf(string key) => Convert.ToHexString(records.Get(Convert.FromHexString(key))!);
    }

    [Fact]
    public void Later_generations_of_keys_and_their_filters_must_be_written_as_frozen()
    {
        (string Key, string Value)[] frozen =
        [
            ("096B", Zero),
            ("09FE" + "0000000000000001" + "6C", One),
            ("09FF" + Zero, "0000000008000000000000000004000000000004000000000080000000000000"
                + "0000000000000400000000000002000040000000000000000000000000040000"),
            ("09FF" + "0000000000000001", "0000000000001000000000000000200000000000000008000000000000001000"
                + "0200000000000000000000080000000000000000001000000000020000000000"),
        ];
        MemoryRecords records = new();
        KeyNames names = new(records, end: 0, size: 1);
        records.InBatch(() =>
        {
            names.Add("k", 0);
            names.Add("l", 1);
            names.Filter(first: 0, end: 2, limit: long.MaxValue);
        });

        Assert.Equal(frozen, records.Content.Select(r => (Convert.ToHexString(r.Key), Convert.ToHexString(r.Value))));
        Assert.Equal(524_288, KeyNames.KeysPerGeneration);
    }

    [Fact]
    public void Deferred_names_of_release_0_6_0_must_be_written_and_read_as_frozen()
    {
        const string Marked = "02000000" + "DDCCBBAA" + Seven + Two + Nine;
        (string Key, string Value)[] frozen =
        [
            ("0204", Zero + "6500000000000000" + Zero + Zero + Zero + Zero + Zero + One),
            ("08" + "0000000000000064", Zero + Zero + Zero + Seven + "00" + "00" + "016B"),
        ];
        MemoryRecords records = new();
        KeysOnDisk keys = new(records);
        records.InBatch(() =>
        {
            Enumerable.Range(0, 100).ToList().ForEach(i => keys.Add(new(Time: 0, Command: 7, $"{i}", Reply: []), default));
            keys.Add(new(Time: 0, Command: 7, "k", Reply: []), default);
            keys.Flush();
        });
        byte[] position = new byte[StorePosition.Size];
        (Position with { HasDeferredRecords = true }).Write(position);

        Assert.Equal(Marked, Convert.ToHexString(position));
        Assert.Equal(Position, StorePosition.Decode(position));
        Assert.All(frozen, record => Assert.Equal(record.Value, Convert.ToHexString(records.Get(Convert.FromHexString(record.Key))!)));
        Assert.Null(records.Get([RecordKeys.KeysByName, (byte)'k']));
        keys = new(records);
        Assert.Equal(7UL, keys.Find("k")?.Command);

        // What release 0.5.0 needs.
        records.InBatch(() =>
        {
            keys.WriteDeferred();
            keys.Flush();
        });
        Assert.False(keys.HasDeferredNames);
        Assert.Equal(100, new KeyNames(records, keys.End, KeyNames.KeysPerGeneration).Find("k", keys.First, keys.End));
    }

    [Fact]
    public void Records_must_be_written_as_frozen()
    {
        Assert.Equal(Frozen, Written().Records!.Content.Select(r => (Convert.ToHexString(r.Key), Convert.ToHexString(r.Value))));
    }

    [Fact]
    public async Task Start_of_a_copy_must_be_written_and_read_as_frozen()
    {
        const string Prefix = "010000001A000000" + "0200000009000000" + "010000000100000000" + "0800000001000000" + "01";
        using MemoryStream written = new();
        SnapshotContent.WriteStorePrefix(written, new LogRules(1, 1, []));
        Assert.Equal(Prefix, Convert.ToHexString(written.ToArray()));

        List<SnapshotSection> sections = [];
        await SnapshotContent.ReadPrefixAsync(new MemoryStream(Convert.FromHexString(Prefix)), further: sections);
        Assert.True(SnapshotContent.IsOfStore(sections));
    }

    [Fact]
    public void Frozen_records_must_be_read()
    {
        MemoryRecords records = Stored(Frozen);
        (TableMember read, TableMember written) = (new(records, 9), Written());
        List<PendingTimer> timers = [];
        read.Timers.Collect(9, 9, 999, null, Note, out _);
        IdempotencyTable.Record key = read.Tables.Get<IdempotencyTable>().Find("k")!;

        Assert.Equal(Position, StorePosition.Decode(records.Get([RecordKeys.Position])));
        Assert.Equal(Rules.Encode(), LogRules.Decode(records.Get([RecordKeys.Rules]))!.Encode());
        Assert.Equal((written.Tables.Digest, written.Sessions.NextClock), (read.Tables.Digest, read.Sessions.NextClock));
        Assert.Equal(written.Sessions.Encode(), read.Sessions.Encode());
        Assert.Equal((7, 7UL, "CD", "A/B "), (key.Time, key.Command, Convert.ToHexString(key.Reply), key.Outline));
        Assert.Equal([("t", 0xAB, null), ("u", 0xAB, 0xAC)], timers.Select(t => (t.Key, (int)t.Command[0], (int?)t.Fallback?[0])));
        Assert.Equal([3, 303], read.Readers.Ineffective.Within(new LogIndex(1), new LogIndex(400)));
        Assert.Equal(1, read.Readers.Ineffective.KnownAfter.Value);

        byte[]? Note(PendingTimer timer, out string? why)
        {
            timers.Add(timer);
            why = null;
            return timer.Command;
        }
    }

    [Fact]
    public void Sweep_under_way_must_be_stored_as_frozen()
    {
        TableMember member = new(new MemoryRecords());
        member.Batch(() => Enumerable.Range(10, 50).ToList().ForEach(i => member.UseKey($"{i}", 1, 1)));
        member.Batch(() => member.UseKey("x", 2, 1));

        Assert.Equal("09343900", Convert.ToHexString(member.Records!.Get([2, 5])!));
    }

    [Fact]
    public void Truncated_record_must_count_as_damage()
    {
        Assert.All(Frozen[2..], damaged => Assert.Throws<InvalidDataException>(() =>
        {
            TableMember member = new(Stored(Frozen.Select(r => r == damaged ? (r.Key, r.Value[..^2]) : r)), 9);
            member.Timers.Collect(9, 9, 999);
            _ = (member.Timers.Contains("t"), member.Timers.Contains("u"), member.UseKey("k", 7, 9), member.UseKey("l", 7, 9));
        }));
    }

    private static MemoryRecords Stored(IEnumerable<(string Key, string Value)> content)
    {
        MemoryRecords records = new();
        records.InBatch(() => content.ToList().ForEach(r => records.Put(Convert.FromHexString(r.Key), Convert.FromHexString(r.Value))));
        return records;
    }

    private static TableMember Written()
    {
        TableMember member = new(new MemoryRecords());
        member.Batch(() =>
        {
            byte[] position = new byte[StorePosition.Size];
            Position.Write(position);
            member.Records!.Put([RecordKeys.Position], position);
            member.Records.Put([RecordKeys.Rules], Rules.Encode());
            SessionLimits limits = new(TimeSpan.FromMilliseconds(7), 1, 3, 4);
            member.Sessions.Control(new LogIndex(1), SessionControl.Open(limits, TimeSpan.FromMilliseconds(2)));
            member.UseSession(2, 1, 5, [0xEF]);
            member.Timers.Schedule("t", 9, [0xAB]);
            member.Timers.ScheduleChecked("u", 9, [0xAB], [0xAC]);
            member.UseKey("k", 7, 9, [0xCD], "A/B ");
            member.UseKey("l", 7, 9);
            member.Tables.Admit(new CommandEnvelope(null, 0, EnvelopeKind.Reader, 2, "r", default));
            member.Ineffective.ForgetUpTo(new LogIndex(1));
            Array.ForEach([303, 3], index => member.Ineffective.Add(new LogIndex(index)));
        });
        return member;
    }
}
