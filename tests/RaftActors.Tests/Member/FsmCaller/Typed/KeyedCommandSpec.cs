using RaftActors.Features.Commands;
using RaftActors.Features.Tables;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Tests.Values;

namespace RaftActors.Tests.Members.FsmCaller.Typed;

/// <summary>Which commands of today's build repeat a stored one. Stored commands are given as an earlier build wrote them.</summary>
[Trait("Tier", "Quick")]
public sealed class KeyedCommandSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private const string Repeated = "repeated";
    private const string Reused = nameof(RefusalCode.IdempotencyKeyReused);

    private static readonly Dictionary<string, (string Stored, IKeyed Command)> Repetitions = new()
    {
        ["added"] = ("""Shop/KeyedPay {"Amount":5}""", new KeyedPay(5)),
        ["added in the middle"] = ("""Shop/KeyedPay {"Amount":5,"Note":"a"}""", new KeyedPay(5, Note: "a")),
        ["added later"] = ("""Shop/KeyedPay {"Amount":5,"Currency":"EUR"}""", new KeyedPay(5)),
        ["member renamed"] = ("""Shop/KeyedPay {"Sum":5,"Currency":"USD","Note":null}""", new KeyedPay(5, "USD")),
        ["type renamed"] = ("""Shop/KeyedCharge {"Sum":5}""", new KeyedPay(5)),
        ["removed while empty"] = ("""Shop/KeyedShip {"To":"x","Fax":null}""", new KeyedShip("x")),
        ["enum value renamed"] = ("""Shop/KeyedShip {"To":"x","Speed":"Fast"}""", new KeyedShip("x", Speed.Express)),
        ["added object"] = ("Shop/KeyedRetry {}", new KeyedRetry()),
        ["added beside namesakes"] = (
            """Shop/KeyedBatch {"Items":[{"$type":"Shop/Cart.Clear","$value":{"User":7}},"""
            + """{"$type":"Shop/Wishes.Clear","$value":{"User":7}}]}""",
            new KeyedBatch([new Cart.Clear(7), new Wishes.Clear(7)])),
        ["many added"] = ("""Shop/KeyedWide {"A":0}""", new KeyedWide()),
        ["nested"] = (
            """Shop/KeyedBatch {"Items":[{"$type":"Shop/KeyedCharge","$value":{"Sum":1}},{"$type":"Shop/KeyedShip","$value":{"To":"x"}}],"""
            + """ "ByName":{"#set":[["b",{"Sum":3}],["a",{"Sum":2}]]}}""".TrimStart(),
            new KeyedBatch([new KeyedPay(1), new KeyedShip("x")], new() { ["a"] = new(2), ["b"] = new(3) })),
    };

    private static readonly Dictionary<string, (IKeyed First, IKeyed Second)> Lookalikes = new()
    {
        ["same name"] = (new Cart.Clear(7), new Wishes.Clear(7)),
        ["nested"] = (new KeyedBatch([new Cart.Clear(7)]), new KeyedBatch([new Wishes.Clear(7)])),
        ["one of two"] = (new KeyedBatch([new Cart.Clear(7), new Wishes.Clear(7)]), new KeyedBatch([new Cart.Clear(7), new Cart.Clear(7)])),
        ["swapped"] = (new KeyedBatch([new Cart.Clear(7), new Wishes.Clear(7)]), new KeyedBatch([new Wishes.Clear(7), new Cart.Clear(7)])),
        ["last of three"] = (
            new KeyedBatch([new KeyedDrop<int>(7), new KeyedDrop<long>(7), new KeyedDrop<int>(7)]),
            new KeyedBatch([new KeyedDrop<int>(7), new KeyedDrop<long>(7), new KeyedDrop<long>(7)])),
        ["type argument"] = (new KeyedDrop<Cart.Clear>(7), new KeyedDrop<Wishes.Clear>(7)),
        ["type of items"] = (new KeyedAll(new[] { new Cart.Clear(7) }), new KeyedAll(new[] { new Wishes.Clear(7) })),
    };

    private interface IKeyed;

    private enum Speed
    {
        Normal,
        [FormerName("Fast")]
        Express,
    }

    public static TheoryData<string> RepetitionNames => [.. Repetitions.Keys];

    public static TheoryData<string> LookalikeNames => [.. Lookalikes.Keys];

    [Theory]
    [MemberData(nameof(RepetitionNames))]
    public void Command_must_repeat_its_earlier_form_also_with_a_key_from_a_snapshot_of_0_3_0(string change)
    {
        (string stored, IKeyed command) = Repetitions[change];
        Assert.Equal(codecs.Encode(command).Length, codecs.Encode(codecs.Decode<IKeyed>(Codecs.Stored(stored))).Length);

        Assert.All([true, false], hasOutline => Assert.Equal(Repeated, Answer(Codecs.Stored(stored), codecs.Encode(command), hasOutline)));
        Assert.Equal(Repeated, Answer(codecs.Encode(command), Codecs.Stored(stored)));
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(true)]
    [InlineData(false)]
    public void Other_value_must_not_pass_for_an_earlier_form(bool hasOutline)
    {
        IKeyed[] others = [new KeyedPay(6), new KeyedPay(5, "USD"), new KeyedPay(5, null), new KeyedPay(5, Note: ""), new KeyedWide(A: 1)];
        foreach (string stored in Repetitions.Values.Select(r => r.Stored).Where(s => !s.Contains("USD") && !s.Contains("Fax")))
        {
            Assert.All(others, other => Assert.Equal(Reused, Answer(Codecs.Stored(stored), codecs.Encode(other), hasOutline)));
        }
    }

    [Theory]
    [MemberData(nameof(LookalikeNames))]
    public void Other_type_must_not_pass_for_a_repetition(string difference)
    {
        (byte[] first, byte[] second) = (codecs.Encode(Lookalikes[difference].First), codecs.Encode(Lookalikes[difference].Second));

        Assert.Equal((Reused, Reused, Repeated), (Answer(first, second), Answer(second, first), Answer(first, first)));
    }

    [Fact]
    public void Kind_of_a_collection_must_not_matter() => Assert.Equal(Repeated, Answer(
        codecs.Encode<IKeyed>(new KeyedAll(new[] { new Cart.Clear(7) })),
        codecs.Encode<IKeyed>(new KeyedAll(new List<Cart.Clear> { new(7) }))));

    [Theory]
    [InlineData("""Shop/KeyedShip {"To":"x","Fax":"123"}""", """Shop/KeyedShip {"To":"x"}""")]
    [InlineData("""Shop/KeyedShip {"To":"x"}""", """Shop/KeyedShip {"To":"x","OfALaterBuild":null}""")]
    [InlineData("""Shop/KeyedShip {"To":"x","OfALaterBuild":"EUR"}""", """Shop/KeyedShip {"To":"x"}""")]
    [InlineData("""Shop/KeyedShip {"RenamedLater":"x"}""", """Shop/KeyedShip {"To":"x"}""")]
    [InlineData("""Shop/KeyedRenamedLater {"To":"x"}""", """Shop/KeyedShip {"To":"x"}""")]
    [InlineData(
        """Shop/KeyedBatch {"Items":[{"$type":"Shop/KeyedRenamedLater","$value":{"To":"x"}}]}""",
        """Shop/KeyedBatch {"Items":[{"$type":"Shop/KeyedShip","$value":{"To":"x"}}]}""")]
    public void Commands_that_cannot_be_compared_must_be_called_neither_equal_nor_different(string first, string second) =>
        Assert.Equal(nameof(RefusalCode.VersionNotEffective), Answer(Codecs.Stored(first), Codecs.Stored(second)));

    [Fact]
    public void Command_must_repeat_that_of_a_later_build_whose_added_member_was_empty() => Assert.Equal(Repeated, Answer(
        Codecs.Stored("""Shop/KeyedShip {"To":"x","Speed":"Normal","OfALaterBuild":null}"""), codecs.Encode<IKeyed>(new KeyedShip("x"))));

    [Fact]
    public void Members_of_another_subtype_must_not_pass_for_those_of_another_build() => Assert.Equal(Reused, Answer(
        codecs.Encode<IKeyed>(new KeyedBatch([new KeyedRetry()])), codecs.Encode<IKeyed>(new KeyedBatch([new KeyedShip("x")]))));

    [Fact]
    public void Damaged_command_must_count_as_another_one() => Assert.All(
        ["", " ", "Shop/KeyedPay {", """Shop/KeyedPay {"Amount":"x"}"""],
        text => Assert.Equal(Reused, Answer(codecs.Encode<IKeyed>(new KeyedPay(5)), Codecs.Stored(text))));

    private string Answer(byte[] first, byte[] second, bool hasOutline = true)
    {
        StreamTables applied = new(), loaded = new();
        CommandEnvelope envelope = new(7, 0, EnvelopeKind.Idempotent, 9, "k", first);
        Assert.Null(EnvelopeRules.Admit(applied, envelope, null));
        EnvelopeRules.Remember(applied, envelope, ObjectCodec.EncodeNull());
        loaded.Load([.. applied.Save().Where(section => hasOutline || section.Kind <= 5)], new LogIndex(1));

        byte[]? reply = EnvelopeRules.Admit(loaded, envelope with { Command = second }, codecs.For<IKeyed>());

        Assert.Equal(applied.Digest, loaded.Digest);
        Exception? refusal = Record.Exception(() => ObjectCodec.ThrowIfFailure(Assert.IsType<byte[]>(reply)));
        return refusal is null
            ? Repeated
            : $"{Assert.IsType<ProposalRefused>(Assert.IsType<ProposalFailedException>(refusal).Answer).Code}";
    }

    [FormerName("KeyedCharge")]
    private sealed record KeyedPay([FormerName("Sum")] long Amount, string? Currency = "EUR", string? Note = null) : IKeyed;

    [RemovedMember("Fax")]
    private sealed record KeyedShip(string To, Speed Speed = Speed.Normal) : IKeyed;

    private sealed record KeyedBatch(IKeyed[] Items, Dictionary<string, KeyedPay>? ByName = null) : IKeyed;

    private sealed record KeyedAll(IEnumerable<IKeyed> Items) : IKeyed;

    private sealed record KeyedDrop<T>(int Id) : IKeyed;

    private sealed record KeyedRetry : IKeyed
    {
        public KeyedPay Fee { get; init; } = new(3);
    }

    private sealed record KeyedWide(
        int A = 0, int B = 0, int C = 0, int D = 0, int E = 0, int F = 0, int G = 0, int H = 0,
        int I = 0, int J = 0, int K = 0, int L = 0, int M = 0, int N = 0, int O = 0, int P = 0) : IKeyed;

    private static class Cart
    {
        public sealed record Clear(int User) : IKeyed;
    }

    private static class Wishes
    {
        public sealed record Clear(int User) : IKeyed;
    }
}
