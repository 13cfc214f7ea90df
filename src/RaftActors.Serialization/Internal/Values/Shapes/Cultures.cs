using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A culture is stored with its formats of numbers and dates. They differ between versions of ICU, and a process in invariant
/// globalization mode has no cultures at all. The rules for sorting and casing cannot be stored.
/// </summary>
internal sealed class Cultures : IDefinitions
{
    private static readonly PropertyInfo[] Numbers = Settings(typeof(NumberFormatInfo));
    private static readonly PropertyInfo[] Dates = Settings(typeof(DateTimeFormatInfo));

    public static bool IsRecreated(Type type) => type == typeof(Recreated);

    /// <exception cref="NewerVersionNeededException">This machine does not have the culture.</exception>
    public static CultureInfo Named(string name) => Find(name) ?? throw Missing(name);

    public string NameOf(object value) => ((CultureInfo)value).Name;

    public bool IsImmutable(object value) => ((CultureInfo)value).IsReadOnly;

    public string? Define(object value)
    {
        // Digests, and data of release 0.3.0, go by the name alone.
        CultureInfo culture = (CultureInfo)value;
        if (culture is not Recreated && !string.Equals(Samples(culture), Samples(Named(culture.Name)), StringComparison.Ordinal))
        {
            throw new NotSupportedException("the culture has formats of its own; store those, or the formatted text.");
        }

        string formats = FormatsOf(culture);
        return culture.Name.Length == 0 && formats.Equals(FormatsOf(CultureInfo.InvariantCulture), StringComparison.Ordinal)
            ? null
            : formats;
    }

    public object Resolve(string name, string? definition)
    {
        CultureInfo? local = Find(name);
        if (definition is null || (local is not null && string.Equals(FormatsOf(local), definition, StringComparison.Ordinal)))
        {
            return local ?? throw Missing(name);
        }

        JsonNode formats = JsonNode.Parse(definition)!;
        Recreated culture = new(name, local?.Name ?? string.Empty);
        string calendar = (string)formats[nameof(Calendar)]!;
        culture.DateTimeFormat.Calendar = culture.OptionalCalendars.Prepend(culture.Calendar)
            .FirstOrDefault(c => calendar.Equals(c.GetType().Name, StringComparison.Ordinal)) ?? throw Missing(name);
        Assign(Numbers, culture.NumberFormat, formats);
        Assign(Dates, culture.DateTimeFormat, formats);
        return CultureInfo.ReadOnly(culture);
    }

    private static CultureInfo? Find(string name)
    {
        try
        {
            return CultureInfo.GetCultureInfo(name);
        }
        catch (CultureNotFoundException)
        {
            return null;
        }
    }

    private static NewerVersionNeededException Missing(string name) => new(
        $"This process does not have the culture '{name}'. Install ICU, turn InvariantGlobalization off, and restart.");

    private static string Samples(CultureInfo culture) =>
        string.Format(culture, "{0:N} {0:C} {0:P} {1:F} {1:g}", -1234567.5m, DateTime.UnixEpoch.AddHours(13));

    // Setting a date's part resets the full pattern, so that one is set last.
    private static PropertyInfo[] Settings(Type type) =>
    [
        .. type.GetProperties(BindingFlags.Instance | BindingFlags.Public).Where(p => p.CanWrite && p.PropertyType != typeof(Calendar))
            .OrderBy(p => p.Name is nameof(DateTimeFormatInfo.FullDateTimePattern)).ThenBy(p => p.Name, StringComparer.Ordinal),
    ];

    private static string FormatsOf(CultureInfo culture)
    {
        JsonObject formats = new() { [nameof(Calendar)] = culture.DateTimeFormat.Calendar.GetType().Name };
        foreach (PropertyInfo setting in Numbers.Concat(Dates))
        {
            object owner = setting.DeclaringType == typeof(NumberFormatInfo) ? culture.NumberFormat : culture.DateTimeFormat;
            formats[setting.Name] = JsonSerializer.SerializeToNode(setting.GetValue(owner), setting.PropertyType, Scalars.Converters);
        }

        return formats.ToJsonString();
    }

    // A later runtime may have more settings than the writer's.
    private static void Assign(PropertyInfo[] settings, object owner, JsonNode formats)
    {
        foreach (PropertyInfo setting in settings.Where(s => formats[s.Name] is not null))
        {
            setting.SetValue(owner, formats[setting.Name].Deserialize(setting.PropertyType, Scalars.Converters));
        }
    }

    private sealed class Recreated(string name, string basis) : CultureInfo(basis, useUserOverride: false)
    {
        public override string Name => name;

        public override string ToString() => name;
    }
}
