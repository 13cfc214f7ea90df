using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json;
using AdjustmentRule = System.TimeZoneInfo.AdjustmentRule;
using TransitionTime = System.TimeZoneInfo.TransitionTime;

// On Linux, GetAdjustmentRules approximates the rules, and FromSerializedString rejects what ToSerializedString wrote. Only ISerializable
// gives them exactly. No formatter is involved.
#pragma warning disable SYSLIB0050

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A time zone is stored with its rules, because machines have different versions of the time zone database, or none.</summary>
internal sealed class TimeZones : IDefinitions
{
    private const string Delta = "BaseUtcOffsetDelta";
    private const string IsFixed = "NoDaylightTransitions";

    public string NameOf(object value) => ((TimeZoneInfo)value).Id;

    public bool IsImmutable(object value) => true;

    public string? Define(object value)
    {
        TimeZoneInfo zone = (TimeZoneInfo)value;
        if (ReferenceEquals(zone, TimeZoneInfo.Utc))
        {
            return null;
        }

        // Digests, and data of release 0.3.0, go by the name alone.
        string definition = DefinitionOf(zone);
        return Find(zone.Id) is not null && Recreate(zone.Id, definition).HasSameRules(zone)
            ? definition
            : throw new NotSupportedException($"the time zone '{zone.Id}' is not one of the system's, and cannot be recreated.");
    }

    public object Resolve(string name, string? definition)
    {
        TimeZoneInfo? local = Find(name);
        if (definition is null)
        {
            return local ?? throw new NewerVersionNeededException(
                $"This machine does not know the time zone '{name}'. Install or update its time zone database (tzdata), and restart.");
        }

        // Conversions treat the instance TimeZoneInfo.Utc specially, so a copy of it must not turn into it on some members.
        bool isSame = local is not null && !ReferenceEquals(local, TimeZoneInfo.Utc)
            && string.Equals(DefinitionOf(local), definition, StringComparison.Ordinal);
        return isSame ? local! : Recreate(name, definition);
    }

    private static TimeZoneInfo? Find(string id) => TimeZoneInfo.TryFindSystemTimeZoneById(id, out TimeZoneInfo? zone) ? zone : null;

    private static SerializationInfo DataOf(ISerializable value)
    {
        SerializationInfo data = new(value.GetType(), new FormatterConverter());
        value.GetObjectData(data, default);
        return data;
    }

    private static string DefinitionOf(TimeZoneInfo zone)
    {
        AdjustmentRule[] rules = (AdjustmentRule[]?)DataOf(zone).GetValue("AdjustmentRules", typeof(AdjustmentRule[])) ?? [];
        Zone stored = new(zone.BaseUtcOffset, zone.DisplayName, zone.StandardName, zone.DaylightName, Array.ConvertAll(rules, Rule.Of));
        return JsonSerializer.Serialize(stored, Scalars.Converters);
    }

    private static TimeZoneInfo Recreate(string name, string definition)
    {
        Zone zone = JsonSerializer.Deserialize<Zone>(definition, Scalars.Converters)!;
        return TimeZoneInfo.CreateCustomTimeZone(
            name, zone.Offset, zone.Display, zone.Standard, zone.Daylight, [.. zone.Rules.Select(rule => rule.Recreate())]);
    }

    private sealed record Zone(TimeSpan Offset, string Display, string Standard, string Daylight, Rule[] Rules);

    private sealed record Rule(DateTime From, DateTime To, TimeSpan Daylight, TimeSpan Shift, bool Fixed, Change? Start, Change? End)
    {
        public static Rule Of(AdjustmentRule rule) => new(
            rule.DateStart,
            rule.DateEnd,
            rule.DaylightDelta,
            rule.BaseUtcOffsetDelta,
            DataOf(rule).GetBoolean(IsFixed),
            Change.Of(rule.DaylightTransitionStart),
            Change.Of(rule.DaylightTransitionEnd));

        public AdjustmentRule Recreate()
        {
            SerializationInfo data = new(typeof(AdjustmentRule), new FormatterConverter());
            data.AddValue(nameof(AdjustmentRule.DateStart), From);
            data.AddValue(nameof(AdjustmentRule.DateEnd), To);
            data.AddValue(nameof(AdjustmentRule.DaylightDelta), Daylight);
            data.AddValue(nameof(AdjustmentRule.DaylightTransitionStart), Start?.Recreate() ?? default);
            data.AddValue(nameof(AdjustmentRule.DaylightTransitionEnd), End?.Recreate() ?? default);
            data.AddValue(Delta, Shift);
            data.AddValue(IsFixed, Fixed);
            return (AdjustmentRule)Activator.CreateInstance(
                typeof(AdjustmentRule), BindingFlags.Instance | BindingFlags.NonPublic, null, [data, default(StreamingContext)], null)!;
        }
    }

    /// <summary>On a day of the month, or else on a day of a week.</summary>
    private sealed record Change(DateTime Time, int Month, int? Day, int Week, DayOfWeek Weekday)
    {
        public static Change? Of(TransitionTime time) => time == default
            ? null
            : new(time.TimeOfDay, time.Month, time.IsFixedDateRule ? time.Day : null, time.Week, time.DayOfWeek);

        public TransitionTime Recreate() => Day is { } day
            ? TransitionTime.CreateFixedDateRule(Time, Month, day)
            : TransitionTime.CreateFloatingDateRule(Time, Month, Week, Weekday);
    }
}
