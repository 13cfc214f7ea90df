using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>A follower gets what the proposer had, whatever cultures and time zones its machine has; or the value is refused.</summary>
[Trait("Tier", "Quick")]
public sealed class MachineValuesSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private static readonly TimeZoneInfo Berlin = TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");

    // As a machine with another version of the time zone database has it.
    private static readonly TimeZoneInfo OtherBerlin = TimeZoneInfo.CreateCustomTimeZone(Berlin.Id, TimeSpan.FromHours(5), "B", "B");

    [Fact]
    public void Time_zone_must_arrive_with_the_rules_of_the_proposer()
    {
        TimeZoneInfo[] zones = [Berlin, OtherBerlin, OtherBerlin, Berlin, TimeZoneInfo.Utc];
        Assert.All(codecs.Copies(zones), copy => Assert.Equal(zones, copy));
        Assert.Same(TimeZoneInfo.Utc, codecs.Decode<TimeZoneInfo>(codecs.Encode(TimeZoneInfo.Utc)));
        Assert.Throws<RaftSerializationException>(() => codecs.Encode(TimeZoneInfo.CreateCustomTimeZone("Own", TimeSpan.Zero, "O", "O")));
    }

    [Fact]
    public void Time_zone_must_arrive_on_a_machine_that_does_not_know_it()
    {
        foreach (TimeZoneInfo zone in TimeZoneInfo.GetSystemTimeZones().Where((z, i) => i % 20 == 0 && z.Id != "UTC").Append(Berlin))
        {
            TimeZoneInfo read = Renamed(zone, zone.Id, "Mars/Base");
            Assert.True(zone.HasSameRules(read), zone.Id);
            DateTime[] times = [.. Enumerable.Range(0, 200).Select(i => DateTime.UnixEpoch.AddDays(i * 151))];
            Assert.Equal(times.Select(zone.GetUtcOffset), times.Select(read.GetUtcOffset));
            Assert.Equal(read, codecs.Copies(read)[^1]);
        }
    }

    [Fact]
    public void Culture_must_arrive_with_the_formats_of_the_proposer()
    {
        CultureInfo other = new("de-DE") { DateTimeFormat = { FirstDayOfWeek = DayOfWeek.Friday } };
        Assert.All(codecs.Copies(other), copy =>
            Assert.Equal(("de-DE", DayOfWeek.Friday), (copy.Name, copy.DateTimeFormat.FirstDayOfWeek)));
        Assert.Same(CultureInfo.GetCultureInfo("de-DE"), codecs.Decode<CultureInfo>(codecs.Encode(new CultureInfo("de-DE"))));
    }

    [Fact]
    public void Culture_must_arrive_on_a_machine_that_does_not_know_it()
    {
        static string Show(CultureInfo culture) =>
            string.Format(culture, "{0:N} {0:C} {0:P} {1:F} {1:g} {1:M} {1:Y}", -1234567.5m, DateTime.UnixEpoch.AddHours(13));

        foreach (string name in (string[])["de-DE", "en-US", "fr-CH", "ja-JP", "hi-IN", "ru-RU", "fi-FI", "he-IL", "es-MX"])
        {
            CultureInfo read = Renamed(CultureInfo.GetCultureInfo(name), name, "no such");
            Assert.Equal(("no such", Show(CultureInfo.GetCultureInfo(name))), (read.Name, Show(read)));
            Assert.Equal(Show(read), Show(codecs.Copies(new Box<object>(read))[^1].Value as CultureInfo ?? CultureInfo.InvariantCulture));
        }
    }

    [Fact]
    public void Definition_must_be_stored_once_and_leave_digests_of_commands_as_they_were()
    {
        byte[] one = codecs.Encode(new[] { Berlin });
        Assert.InRange(one.Length, 100, 2000);
        Assert.InRange(codecs.Encode(Enumerable.Repeat(Berlin, 100).ToArray()).Length, one.Length, one.Length + 1600);
        byte[] released = Codecs.Stored("""TimeZoneInfo[] ["Europe/Berlin"]""");
        Assert.Equal(ValueDigest.Of(released, EqualityMode.Content), ValueDigest.Of(one, EqualityMode.Content));
        Assert.Equal([Berlin], codecs.Decode<TimeZoneInfo[]>(released));
    }

    [Theory]
    [InlineData("TimeZoneInfo \"Mars/Base\"", "tzdata")]
    [InlineData("CultureInfo \"no such\"", "ICU")]
    [InlineData("StringComparer \"no such:None\"", "ICU")]
    public void Member_must_pause_and_say_what_it_lacks_for_an_older_entry(string stored, string expected) =>
        Assert.Contains(expected, Assert.Throws<NewerVersionNeededException>(() => codecs.Decode<object>(Codecs.Stored(stored))).Message);

    [Fact]
    public void Comparer_of_a_culture_must_be_refused_in_a_request_but_not_in_a_state()
    {
        HashSet<string> names = new(["ä"], StringComparer.Create(new CultureInfo("sv-SE"), ignoreCase: true));
        Assert.Contains("'sv-SE'", Assert.Throws<RaftSerializationException>(() => codecs.Encode(names)).Message);
        byte[] snapshot = codecs.For<object>().EncodeState(names);
        Assert.Contains("Ä", (HashSet<string>)codecs.For<object>().DecodeState(snapshot));
    }

    [Fact]
    public void Sorted_strings_must_keep_the_order_of_the_proposer_or_be_refused()
    {
        byte[] set = In("de-DE", () => codecs.Encode(new SortedSet<string> { "z", "ä", "B" }));
        Assert.Equal(["ä", "B", "z"], In("sv-SE", () => codecs.Decode<SortedSet<string>>(set).ToArray()));
        byte[] map = In("sv-SE", () => codecs.Encode(new[] { "z", "ä" }.ToImmutableSortedDictionary(k => k, _ => 1)));
        Assert.Equal(["z", "ä"], In("de-DE", () => codecs.Decode<ImmutableSortedDictionary<string, int>>(map).Keys.ToArray()));
        Assert.Throws<RaftSerializationException>(() => In("sv-SE", () => codecs.Encode(new SortedSet<string> { "ä", "å", "a", "Z" })));

        // A process in invariant globalization mode tells these keys apart.
        byte[] distinct = Codecs.Stored("SortedDictionary[String,Int32] {\"#set\":[[\"cafe\u0301\",1],[\"caf\u00e9\",2]]}");
        Assert.Equal([1, 2], In("de-DE", () => codecs.Decode<SortedDictionary<string, int>>(distinct)).Values);
    }

    [Fact]
    public void Regex_must_match_alike_in_every_culture()
    {
        byte[] command = codecs.Encode(new Regex("i", RegexOptions.IgnoreCase));
        Assert.All(["tr-TR", "en-US"], culture => Assert.Matches(In(culture, () => codecs.Decode<Regex>(command)), "I"));
    }

    private static T In<T>(string culture, Func<T> action)
    {
        CultureInfo before = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = CultureInfo.GetCultureInfo(culture);
        try
        {
            return action();
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }
    }

    /// <summary>Reads a value under a name that this machine cannot resolve.</summary>
    private T Renamed<T>(T value, string name, string unknown)
        where T : notnull => codecs.Decode<T>(
        Codecs.Stored(Encoding.UTF8.GetString(codecs.Encode(value).AsSpan(1)).Replace($"\"{name}\"", $"\"{unknown}\"")));
}
