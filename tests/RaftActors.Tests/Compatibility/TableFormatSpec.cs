using System.Reflection;
using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Tests.Compatibility;

/// <summary>Frozen bytes of time, timers, idempotency keys and named readers.</summary>
[Trait("Tier", "Quick")]
public sealed class TableFormatSpec
{
    private const string N1 = "0100000000000000";
    private const string N2 = "0200000000000000";
    private const string N7 = "0700000000000000";
    private const string N9 = "0900000000000000";
    private const string One = "01000000";
    private const string Time = N7 + N1 + One + N1 + N9 + "0174" + "01AB" + One + N7 + N2 + "016B" + "01CD";
    private const string Readers = One + "0172" + N2;
    private const string Ineffective = N1 + "02000000" + "02" + "AC02";

    private const string Snapshot =
        "0100000075000000" + "0300000040000000" + Time + "040000000E000000" + Readers + "050000000F000000" + Ineffective;

    [Fact]
    public void Every_kind_of_envelope_must_be_read_and_no_table_take_a_section_of_the_runtime()
    {
        Assert.All(
            Enum.GetValues<EnvelopeKind>().Except([EnvelopeKind.None]),
            kind => Assert.Equal(kind, CommandEnvelope.Read(CommandEnvelope.Wrap(kind, 1, "k", [])).Kind));
        Assert.Throws<ArgumentOutOfRangeException>(() => new SectionWriter().Write(7, static _ => { }));
    }

    [Theory]
    [InlineData(0, "1103" + N7 + "AB")]
    [InlineData(0x12, "1103" + N7 + "12" + N9 + "0200C3BC" + "AB")]
    [InlineData(0x13, "1103" + N7 + "13" + N2 + "0200C3BC" + "AB")]
    [InlineData(0x14, "1103" + N7 + "14" + N2 + "0200C3BC" + "AB")]
    public void Envelopes_must_stay_as_frozen_and_be_refused_when_truncated(byte kind, string frozen)
    {
        byte[] proposal = kind == 0 ? [0xAB] : CommandEnvelope.Wrap((EnvelopeKind)kind, 2, "ü", [0xAB]);
        byte[] entry = Convert.FromHexString(frozen);
        CommandEnvelope read = CommandEnvelope.Read(entry);

        Assert.Equal(entry, CommandEnvelope.Stamp(proposal, 7, CommandEnvelope.KeysFull | CommandEnvelope.TimersFull, new TimeSpan(9)));
        Assert.Equal((7L, (byte)3, (EnvelopeKind)kind, kind == 0 ? "" : "ü"), (read.Time!.Value, read.Flags, read.Kind, read.Key));
        Assert.Equal([0xAB], read.Command.ToArray());
        Assert.All(
            Enumerable.Range(1, entry.Length - 2).Where(cut => cut != CommandEnvelope.StampSize),
            cut => Assert.Null(CommandEnvelope.TryRead(entry.AsMemory(0, cut))));
    }

    [Fact]
    public void Refusals_must_stay_as_frozen()
    {
        Assert.Equal("060D61", Convert.ToHexString(ObjectCodec.EncodeRefusal(RefusalCode.IdempotencyKeyReused, "a")));
        Assert.Equal("0761", Convert.ToHexString(ObjectCodec.EncodeOverload("a")));
    }

    // Stored keys are compared with commands that a later release digests.
    [Theory]
    [InlineData("0353686F702F506179207B22416D6F756E74223A357D", "0C394B2E78ED2D8C")]
    [InlineData("04AB", "366B33FB72656D90")]
    public void Digest_of_a_command_must_stay_as_frozen(string command, string frozen)
    {
        StreamTables tables = new();
        EnvelopeRules.Remember(tables, new CommandEnvelope(7, 0, EnvelopeKind.Idempotent, 9, "k", Convert.FromHexString(command)), []);

        Assert.Equal(frozen, $"{tables.Get<IdempotencyTable>().Find("k")!.Command:X16}");
    }

    [Theory]
    [InlineData("""A/B {"C":[{"$type":"A/D.E","$value":{"C":1.5}},{"$type":"Int32","$value":2}]}""",
        "A/B C A/D.E ", "27C31006C6932C23")]
    [InlineData("""A/B[Int32] {"C":{"#equality":{"$type":"StringComparer","$value":"Ordinal"},"#set":[["a",null]]}}""",
        "A/B[Int32] C ", "D12F8B6C27EC5244")]
    [InlineData("""A/B {"$id":1,"$value":{"C":{"$ref":1},"D":{"$static":"E","$value":{"F":{"#actor":"a"}}}}}""",
        "A/B C D F ", "EA9B994C3D0997EE")]
    public void Digest_and_outline_of_a_nested_command_must_stay_as_frozen(string command, string outline, string digest)
    {
        byte[] bytes = Values.Codecs.Stored(command);

        Assert.Equal((outline, digest), (KeyedCommand.OutlineOf(bytes, new()), $"{KeyedCommand.DigestOf(bytes):X16}"));
    }

    [Fact]
    public void Outlines_in_a_snapshot_must_stay_as_frozen()
    {
        StreamTables written = new(), read = new();
        written.Get<TimeTable>().Advance(7);
        written.Get<IdempotencyTable>().Add(new(7, 2, "a", [], "A/B "));
        written.Get<IdempotencyTable>().Add(new(7, 2, "b", []));
        written.Get<IdempotencyTable>().Add(new(7, 2, "c", [], "A/B "));
        List<SnapshotSection> sections = written.Save();
        read.Load(sections, new LogIndex(1));

        Assert.Equal((6, One + "04412F4220" + "010001"), (sections[^1].Kind, Convert.ToHexString(sections[^1].Bytes.Span)));
        Assert.Equal(Write(written), Write(read));
        Assert.All(Enumerable.Range(1, sections[^1].Bytes.Length - 1), cut => Assert.Throws<InvalidDataException>(
            () => read.Load([sections[0], sections[^1] with { Bytes = sections[^1].Bytes[..cut] }], new LogIndex(1))));
    }

    [Fact]
    public async Task Tables_in_a_snapshot_must_stay_as_frozen()
    {
        StreamTables written = new();
        written.Get<TimeTable>().Advance(7);
        written.Get<TimerTable>().Schedule("t", 9, [0xAB]);
        written.Get<IdempotencyTable>().Add(new(7, 2, "k", [0xCD]));
        written.Admit(new CommandEnvelope(null, 0, EnvelopeKind.Reader, 2, "r", default));
        Array.ForEach([303, 1, 3], index => written.Get<ReaderTable>().Ineffective.Add(new LogIndex(index)));
        written.Get<ReaderTable>().Ineffective.ForgetUpTo(new LogIndex(1));
        StreamTables read = new();
        read.Load(await SectionsAsync(Snapshot), new LogIndex(400));

        Assert.Equal(Snapshot, Write(written));
        Assert.Equal(Snapshot, Write(read));
        Assert.Equal(written.Digest, read.Digest);
    }

    [Fact]
    public async Task Failed_timer_in_a_snapshot_must_stay_as_frozen()
    {
        const string Frozen = "0100000048000000" + "030000002C000000" + N7 + N1 + One + N1 + "FEFFFFFFFFFFFF7F" + "0174" + "01AB"
            + "00000000" + "050000000C000000" + "0000000000000000" + "00000000";
        StreamTables written = new();
        written.Get<TimeTable>().Advance(7);
        written.Get<TimerTable>().KeepFailed(new CommandEnvelope(7, 0, EnvelopeKind.Timer, 0, "t", new byte[] { 0xAB }), false);
        StreamTables read = new();
        read.Load(await SectionsAsync(Frozen), new LogIndex(400));

        Assert.Equal(Frozen, Write(written));
        Assert.Single(read.Get<TimerTable>().CollectFailed(long.MaxValue, 9, 999));
    }

    [Fact]
    public async Task Truncated_section_must_make_the_snapshot_unusable()
    {
        foreach (SnapshotSection section in await SectionsAsync(Snapshot))
        {
            Assert.All(Enumerable.Range(1, section.Bytes.Length - 1), cut => Assert.Throws<InvalidDataException>(
                () => new StreamTables().Load([section with { Bytes = section.Bytes[..cut] }], new LogIndex(400))));
        }
    }

    [Fact]
    public async Task Snapshot_of_an_earlier_release_must_leave_the_effect_of_its_entries_unknown()
    {
        StreamTables tables = new();
        tables.Load(await SectionsAsync("0100000000000000"), new LogIndex(400));
        LogIndex knownAfter = tables.Get<ReaderTable>().Ineffective.View.KnownAfter;

        Assert.Equal((400, 0UL), (knownAfter.Value, tables.Digest));
    }

    [Fact]
    public void No_number_of_a_section_or_a_record_must_be_taken_twice()
    {
        const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
        FieldInfo[] numbers =
        [
            .. typeof(StreamTables).Assembly.GetTypes()
                .SelectMany(type => type.GetFields(Static))
                .Where(number => number.IsLiteral && number.FieldType == typeof(byte)),
        ];

        MustDiffer(n => n.DeclaringType == typeof(SnapshotSection) || n.Name.EndsWith("Section", StringComparison.Ordinal), atLeast: 9);
        MustDiffer(n => n.DeclaringType == typeof(RecordKeys), atLeast: 11);

        void MustDiffer(Func<FieldInfo, bool> belongs, int atLeast)
        {
            byte[] taken = [.. numbers.Where(belongs).Select(number => (byte)number.GetRawConstantValue()!)];
            Assert.Distinct(taken);
            Assert.InRange(taken.Length, atLeast, byte.MaxValue);
        }
    }

    private static string Write(StreamTables tables)
    {
        using MemoryStream content = new();
        SnapshotContent.WritePrefix(content, new SessionTable(), null, tables.Save());
        return Convert.ToHexString(content.ToArray());
    }

    private static async Task<List<SnapshotSection>> SectionsAsync(string prefix)
    {
        using MemoryStream content = new(Convert.FromHexString(prefix));
        List<SnapshotSection> sections = [];
        await SnapshotContent.ReadPrefixAsync(content, null, sections);
        return sections;
    }
}
