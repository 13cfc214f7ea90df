using System.Globalization;
using System.Text;
using RaftActors.Internal.Values;
using RaftActors.Internal.Values.Shapes;

namespace RaftActors.Tests.Values;

/// <summary>The typed format as it was released. If this fails, stored data has become unreadable: do not change the sample.</summary>
[Trait("Tier", "Quick")]
public sealed class FrozenValuesSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Values_must_be_written_and_read_as_in_the_sample()
    {
        Hall hall = new() { Seats = { ["$type"] = 1 } };
        object[] values =
        [
            new TwoConstructors(1, 2), new AddSeats(["雪", "\ud800"]), new[] { hall, hall }, new Box<object>(Akka.Done.Instance),
            new[] { Tint.Green, (Tint)9 }, DayOfWeek.Monday, new[,] { { 1.5, double.NaN } }, new Stack<int?>([1, null]),
            (new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Local), DateTime.UnixEpoch, TimeSpan.FromHours(25), 1.50m, new byte[] { 1 }),
            new SortedSet<string>(["b", "a"], StringComparer.Ordinal), new OrderedDictionary<int, Guid> { [1] = Guid.Empty },
            new PriorityQueue<char, int>([('a', 2), ('b', 1)]), new Uri("https://example.org"), new LogIndex(3),
            new LinkedList<int>([1, 2]).Last!, "aba".GroupBy(c => c).First(), new Newtonsoft.Json.Linq.JObject { ["a"] = 1.10m },
            new System.Text.Json.Nodes.JsonObject(new() { PropertyNameCaseInsensitive = true }), System.Net.IPNetwork.Parse("10.0.0.0/8"),
        ];
        string[] fields =
        [
            .. ShapeAnalysis.PlainTypes.Select(t =>
                $"{t.Name}:{string.Concat(StoredMember.Of(t).Where(m => !m.IsIgnored).Select(m => $" {m.Name}"))}"),
        ];
        string[] written = [.. values.Select(Text), .. fields];
        string[] frozen = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Compatibility", "typed-values.txt"));

        Assert.Equal(frozen, written);
        Assert.All(frozen[..values.Length], line => Assert.Equal(line, Text(codecs.Decode<object>(Codecs.Stored(line)))));
    }

    [Fact]
    public void Definitions_of_time_zones_and_cultures_must_be_read_as_in_the_sample()
    {
        string[] frozen = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Compatibility", "typed-definitions.txt"));
        TimeZoneInfo zone = codecs.Decode<TimeZoneInfo>(Codecs.Stored(frozen[0]));
        CultureInfo culture = codecs.Decode<CultureInfo>(Codecs.Stored(frozen[1]));

        Assert.Equal(("Europe/Berlin", TimeSpan.FromHours(2)), (zone.Id, zone.GetUtcOffset(new DateTime(2020, 7, 1))));
        Assert.Equal(("de-DE", "1.234,50"), (culture.Name, 1234.5m.ToString("N2", culture)));
    }

    private string Text(object value) => Encoding.UTF8.GetString(codecs.Encode(value).AsSpan(1));
}
