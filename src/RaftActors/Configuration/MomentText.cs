using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.Internal.Configuration;

/// <summary>Reads a time as people type it. It needs a zone, because the nodes and the operator rarely share one.</summary>
internal static partial class MomentText
{
    private const int MaxShown = 100;
    private const RegexOptions Named = RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture;

    // No form with slashes or only numbers in another order: 01/02/2027 is in January for some readers, and in February for others.
    private static readonly string[] Dates =
        ["yyyy-M-d ", "yyyy/M/d ", "d.M.yyyy ", "d MMM yyyy ", "d MMMM yyyy ", "MMM d yyyy ", "MMMM d yyyy "];
    private static readonly string[] Times = ["H:mm", "H:mm:ss.FFFFFFF", "h:mm tt", "h:mm:ss.FFFFFFF tt", "h:mmtt"];

    // Without those that name several zones, such as CST, IST and BST.
    private static readonly Dictionary<string, int> Abbreviations = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Z"] = 0,
        ["UTC"] = 0,
        ["GMT"] = 0,
        ["CET"] = 1,
        ["CEST"] = 2,
        ["EET"] = 2,
        ["EEST"] = 3,
        ["JST"] = 9,
        ["EST"] = -5,
        ["EDT"] = -4,
        ["MST"] = -7,
        ["MDT"] = -6,
        ["PST"] = -8,
        ["PDT"] = -7,
    };

    /// <summary>Null, and a message with examples, if the text is no time or could mean several.</summary>
    public static DateTimeOffset? Parse(string text, DateTimeOffset now, out string problem)
    {
        text = Spaces().Replace(text.Trim(), " ");
        (DateTimeOffset? moment, string why) = Ago().Match(text) is { Success: true } ago
            ? (now - (CountOf(ago.Groups[1]) * UnitOf(ago.Groups[2].Value)), "")
            : ParseDate(OfDateCommand().Replace(text, "$1 $4 $2 $3"), now);
        string day = now.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        string shown = text.Length <= MaxShown ? text : $"{text[..MaxShown]}…";
        problem = $"'{shown}' {(moment is null ? why : "is out of range")}. Write for example \"{day} 14:02:59 UTC\", "
            + $"{day}T14:02:59+01:00, \"{day} 14:02:59 Europe/Berlin\", or \"10 minutes ago\".";
        return moment > DateTimeOffset.UnixEpoch ? moment : null;
    }

    /// <summary>The same words would mean another moment a little later.</summary>
    public static bool IsRelative(string text) => Ago().IsMatch(text.Trim());

    private static int CountOf(Group digits) => digits.Success ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : 1;

    private static TimeSpan UnitOf(string unit) => char.ToLowerInvariant(unit[0]) switch
    {
        's' => TimeSpan.FromSeconds(1),
        'm' => TimeSpan.FromMinutes(1),
        'h' => TimeSpan.FromHours(1),
        _ => TimeSpan.FromDays(1),
    };

    private static (DateTimeOffset?, string) ParseDate(string text, DateTimeOffset now)
    {
        Match parts = Zoned().Match(text);
        string local = Weekday().Replace(parts.Groups["local"].Value, "").Replace(", ", " ", StringComparison.Ordinal).Replace(',', '.');
        Match day = NamedDay().Match(local);
        local = Fraction().Replace(Separator().Replace(local[day.Length..], " "), "$1");
        bool hasDate = TryRead([.. Dates.SelectMany(_ => Times, (date, time) => date + time)], out DateTime time);
        if (!hasDate && !TryRead(Times, out time))
        {
            return (null, "is not a date with a time of day");
        }

        if (ZoneOf(parts) is not { } zone)
        {
            return (null, parts.Groups["zone"].Length == 0 ? "has no time zone" : "has a time zone that is unknown or ambiguous");
        }

        // A time alone is the latest one that has passed.
        DateTime today = TimeZoneInfo.ConvertTime(now, zone).DateTime;
        bool isYesterday = day.Success ? day.Groups["yesterday"].Success : time.TimeOfDay > today.TimeOfDay;
        time = hasDate ? time : today.Date.AddDays(isYesterday ? -1 : 0) + time.TimeOfDay;
        return time.Year is < 1970 or > 9000 ? (null, "is out of range")
            : zone.IsAmbiguousTime(time) || zone.IsInvalidTime(time) ? (null, "falls into a change of the clocks, so it needs an offset")
            : (new DateTimeOffset(time, zone.GetUtcOffset(time)), "");

        bool TryRead(string[] formats, out DateTime read) =>
            DateTime.TryParseExact(local, formats, CultureInfo.InvariantCulture, DateTimeStyles.NoCurrentDateDefault, out read);
    }

    private static TimeZoneInfo? ZoneOf(Match parts)
    {
        string name = parts.Groups["zone"].Value;
        TimeSpan? offset = parts.Groups["hours"].Success
            ? new TimeSpan(Number("hours"), Number("minutes"), 0) * (parts.Groups["sign"].Value == "-" ? -1 : 1)
            : Abbreviations.TryGetValue(name, out int hours) ? TimeSpan.FromHours(hours)
            : null;
        return offset is { } fixedOffset
            ? fixedOffset.Duration().TotalHours <= 14 ? TimeZoneInfo.CreateCustomTimeZone(name, fixedOffset, name, name) : null
            : !name.Contains('/', StringComparison.Ordinal) ? null
            : TimeZoneInfo.TryFindSystemTimeZoneById(name, out TimeZoneInfo? zone) ? zone
            : TimeZoneInfo.GetSystemTimeZones().FirstOrDefault(known => known.Id.Equals(name, StringComparison.OrdinalIgnoreCase));

        int Number(string group) => int.Parse($"0{parts.Groups[group].Value}", CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(@"\s+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Spaces();

    [GeneratedRegex(
        "^(?:([0-9]{1,5}) *|an? )(s|secs?|seconds?|m|mins?|minutes?|h|hours?|d|days?) +ago$", RegexOptions.IgnoreCase, Timeout.Infinite)]
    private static partial Regex Ago();

    // As in "Sat Jan 2 14:02:59 UTC 2027".
    [GeneratedRegex("^[A-Za-z]{3} ([A-Za-z]{3} [0-9]{1,2}) ([0-9:]+(?: [AP]M)?) ([^ ]+) ([0-9]{4})$", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex OfDateCommand();

    [GeneratedRegex(
        "^(?<local>.*?:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?)?( ?[AP]M\\b)?) ?"
        + "(?<zone>(UTC|GMT)?(?<sign>[+-])(?<hours>[0-9]{1,2}):?(?<minutes>[0-5][0-9])?( [A-Z]{3,4})?|[A-Z].*|)$",
        Named, Timeout.Infinite)]
    private static partial Regex Zoned();

    [GeneratedRegex("^(Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*,? ", Named, Timeout.Infinite)]
    private static partial Regex Weekday();

    [GeneratedRegex("^(today|(?<yesterday>yesterday)) (at )?", Named, Timeout.Infinite)]
    private static partial Regex NamedDay();

    [GeneratedRegex(@"(:[0-9]{2}\.[0-9]{3})[0-9]+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Fraction();

    [GeneratedRegex("(?<=[0-9])[Tt_](?=[0-9])", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Separator();
}
