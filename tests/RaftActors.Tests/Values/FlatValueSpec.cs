using System.Text;
using RaftActors.Internal.Values;
using RaftActors.Internal.Values.Graphs;
using Xunit.Abstractions;

namespace RaftActors.Tests.Values;

/// <summary>The shortcut for scalars and objects of scalars must never disagree with the reader.</summary>
[Trait("Tier", "Quick")]
public sealed class FlatValueSpec(Codecs codecs, ITestOutputHelper output) : IClassFixture<Codecs>
{
    private const int Seed = 38;

    private static readonly byte[] Noise = [.. "0019-+.eE\"\\,:{}[] \tnu$"u8, 0, 0x1f, 0x7f, 0x80, 0xc3, 0xed, 0xff];

    private static readonly object[] Flat =
    [
        0L, 7L, long.MaxValue, long.MinValue, int.MaxValue, -1, true, 1.5m, double.NaN, 'x', "", "naïve 😀", "a\"b\\c\n", Guid.Empty,
        new Order(123_456, 2_000_000_000, "text"), new Order(0, -10, null), new Point(10, 0),
        new Change(1, new Order(2, 3, "nested")), new Change(1, null),
        new Payment(new Guid("0f8fad5b-d9cb-469f-a165-70867728950e"), -0.10m, DateTimeOffset.UnixEpoch, false, 1e300, 200),
    ];

    [Fact]
    public void Scalars_and_objects_of_scalars_must_take_the_shortcut()
    {
        foreach (object value in Flat)
        {
            Assert.Equal(value, Shape.Of(value.GetType()).ReadFlat(JsonOf(value)));
        }
    }

    [Fact]
    public void Changed_text_must_be_read_as_the_reader_reads_it_or_be_left_to_it()
    {
        output.WriteLine($"seed {Seed}");
        foreach (object value in Flat)
        {
            Shape shape = Shape.Of(value.GetType());
            foreach (byte[] text in Changed(JsonOf(value), new Random(Seed)))
            {
                object? flat = null;
                if (Record.Exception(() => flat = shape.ReadFlat(text)) is null && flat is not null)
                {
                    Assert.Equal(JsonOf(new ValueReader(text, codecs.Actors, ValueUse.Request).ReadRoot(shape)), JsonOf(flat));
                }
            }
        }
    }

    [Theory]
    [InlineData("""{"Customer":1,"Pieces":2147483648,"Note":""}""", "at its member Pieces")]
    [InlineData("""{"Customer":1.5,"Pieces":1,"Note":""}""", "at its member Customer")]
    [InlineData("""{"Customer":null,"Pieces":1,"Note":""}""", "Customer cannot be null")]
    [InlineData("""{"Customer":01,"Pieces":1,"Note":""}""", "cannot be read")]
    [InlineData("""{"Customer":1,"Pieces":1,"Note":""}1""", "cannot be read")]
    public void Damaged_text_must_be_explained(string json, string reason)
    {
        Shape shape = Shape.Of(typeof(Order));
        byte[] bytes = [ValueFormat.Kind, .. shape.Names.NameOf(shape.Type, true), ValueFormat.Separator, .. Encoding.UTF8.GetBytes(json)];

        Exception failure = Assert.Throws<InvalidDataException>(() => ValueFormat.Decode(bytes, shape, ValueUse.Request, codecs.Actors));
        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<byte[]> Changed(byte[] json, Random random)
    {
        for (int at = 0; at <= json.Length; at++)
        {
            byte[] before = json[..at], from = json[at..], after = json[Math.Min(at + 1, json.Length)..];
            yield return before;
            yield return [.. before, .. after];
            foreach (byte noise in Noise)
            {
                yield return [.. before, noise, .. random.Next(2) == 0 ? from : after];
            }
        }
    }

    private byte[] JsonOf(object value)
    {
        byte[] bytes = ValueFormat.Write(value, Shape.Of(value.GetType()), ValueUse.Reply, codecs.Actors);
        return bytes[(Array.IndexOf(bytes, ValueFormat.Separator) + 1)..];
    }

    private sealed record Order(long Customer, int Pieces, string? Note);

    private sealed record Payment(Guid Id, decimal Amount, DateTimeOffset At, bool IsFinal, double Rate, byte Level);

    private sealed record Change(int Id, Order? Order);

    private readonly record struct Point(int X, int Y);
}
