using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.Internal.Configuration;

/// <summary>Reads a time in ISO 8601, or one like "10 minutes ago". It needs a zone: the nodes and the operator rarely share one.</summary>
/// <remarks><see cref="DateTimeOffset.Parse(string)"/> would assume the local zone, and choose the month in 01/02/2027.</remarks>
internal static partial class MomentText
{
    private const int MaxShown = 100;
    private const RegexOptions Options = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>Null, and a message with examples, if the text is no time or could mean several.</summary>
    public static DateTimeOffset? Parse(string text, DateTimeOffset now, out string problem)
    {
        text = text.Trim();
        string why = "is out of range";
        DateTimeOffset? moment = Ago().Match(text) is { Success: true } ago ? now - AgeOf(ago) : ParseDate(text, now, ref why);
        string day = now.UtcDateTime.ToString("yyyy-MM-dd", Invariant);
        string shown = text.Length <= MaxShown ? text : $"{text[..MaxShown]}…";
        problem = $"'{shown}' {why}. Write for example \"{day} 14:02:59 UTC\", "
            + $"{day}T14:02:59+01:00, \"{day} 14:02:59 Europe/Berlin\", or \"10 minutes ago\".";
        return moment > DateTimeOffset.UnixEpoch ? moment : null;
    }

    /// <summary>The same words would mean another moment a little later.</summary>
    public static bool IsRelative(string text) => Ago().IsMatch(text.Trim());

    private static TimeSpan AgeOf(Match ago) => int.Parse(ago.Groups["count"].Value, Invariant) * UnitOf(ago.Groups["unit"].Value);

    private static TimeSpan UnitOf(string unit) => char.ToLowerInvariant(unit[0]) switch
    {
        's' => TimeSpan.FromSeconds(1),
        'm' => TimeSpan.FromMinutes(1),
        'h' => TimeSpan.FromHours(1),
        _ => TimeSpan.FromDays(1),
    };

    private static DateTimeOffset? ParseDate(string text, DateTimeOffset now, ref string why)
    {
        GroupCollection parts = Zoned().Match(text).Groups;
        if (!DateTime.TryParse(parts["local"].Value, Invariant, DateTimeStyles.NoCurrentDateDefault, out DateTime time))
        {
            why = "is not a date with a time of day";
            return null;
        }

        if (ZoneOf(parts["zone"].Value) is not { } zone)
        {
            why = parts["zone"].Length == 0 ? "has no time zone" : "has a time zone that is unknown or ambiguous";
            return null;
        }

        // The log's time has whole milliseconds.
        time = time.AddTicks(-(time.Ticks % TimeSpan.TicksPerMillisecond));
        if (!parts["date"].Success)
        {
            // A time alone is the latest one that has passed.
            DateTime today = TimeZoneInfo.ConvertTime(now, zone).DateTime;
            time = today.Date.AddDays(time.TimeOfDay > today.TimeOfDay ? -1 : 0) + time.TimeOfDay;
        }

        if (zone.IsAmbiguousTime(time) || zone.IsInvalidTime(time))
        {
            why = "falls into a change of the clocks, so it needs an offset";
            return null;
        }

        return time.Year is < 1970 or > 9000 ? null : new DateTimeOffset(time, zone.GetUtcOffset(time));
    }

    private static TimeZoneInfo? ZoneOf(string name)
    {
        if (name.ToUpperInvariant() is "Z" or "UTC")
        {
            return TimeZoneInfo.Utc;
        }

        string[] offsets = ["yyyy-MM-dd zzz", "yyyy-MM-dd zz"];
        if (DateTimeOffset.TryParseExact($"2000-01-01 {name}", offsets, Invariant, DateTimeStyles.None, out DateTimeOffset midnight))
        {
            return TimeZoneInfo.CreateCustomTimeZone(name, midnight.Offset, name, name);
        }

        // Only names such as Europe/Berlin: an abbreviation may stand for several zones, or for one with another offset in summer.
        if (!name.Contains('/', StringComparison.Ordinal))
        {
            return null;
        }

        // On Linux, only the list of all zones finds a name in another letter case.
        return TimeZoneInfo.TryFindSystemTimeZoneById(name, out TimeZoneInfo? zone)
            ? zone
            : TimeZoneInfo.GetSystemTimeZones().FirstOrDefault(known => known.Id.Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    [GeneratedRegex("^(?<count>[0-9]{1,5}) +(?<unit>second|minute|hour|day)s? +ago$", Options, Timeout.Infinite)]
    private static partial Regex Ago();

    [GeneratedRegex(
        @"^(?<local>(?<date>[0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(T| +))?[0-9]{1,2}:[0-9]{2}(:[0-9]{2}(\.[0-9]+)?)?) *(?<zone>.*)$",
        Options,
        Timeout.Infinite)]
    private static partial Regex Zoned();
}
