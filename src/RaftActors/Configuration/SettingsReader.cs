using System.Globalization;
using System.Reflection;
using Akka.Configuration;
using RaftActors.Internal.Configuration.Hocon;

namespace RaftActors.Internal.Configuration;

/// <summary>Reads values of one section and turns whatever is wrong with them into one exception that names key, value and what is allowed.</summary>
internal sealed class SettingsReader(Config config, string section)
{
    /// <summary>A new object with every property that has a <see cref="SettingAttribute"/>.</summary>
    public T All<T>()
        where T : class
    {
        T settings = Activator.CreateInstance<T>();
        foreach ((PropertyInfo property, SettingAttribute setting, string key) in Declared<T>.Settings)
        {
            if (!setting.AllowsAuto || Text(key) != "auto")
            {
                property.SetValue(settings, Read(property.PropertyType, setting, key));
            }
        }

        return settings;
    }

    public RaftConfigurationException Bad(string key, string allowed, Exception? cause = null) =>
        new($"{section}.{key}", Raw(key), allowed, cause);

    public void Require(string key, bool isValid, string allowed)
    {
        if (!isValid)
        {
            throw Bad(key, allowed);
        }
    }

    public TimeSpan Duration(string key)
    {
        const string Allowed = "must be a duration above 0 and below 24 days, such as 150ms or 2s";
        TimeSpan value = Read(key, Allowed, () => config.GetTimeSpan(key, null, allowInfinite: false));
        return value > TimeSpan.Zero && value.TotalMilliseconds < int.MaxValue ? value : throw Bad(key, Allowed);
    }

    public TimeSpan Duration(string key, TimeSpan min, TimeSpan max, string allowed) =>
        Read(key, allowed, () => config.GetTimeSpan(key, null, allowInfinite: false)) is var value && value >= min && value <= max
            ? value
            : throw Bad(key, allowed);

    public TimeSpan DurationOrNone(string key)
    {
        const string Allowed = "must be 0 or a duration below 24 days, such as 150ms or 2s";
        TimeSpan value = Read(key, Allowed, () => config.GetTimeSpan(key, null, allowInfinite: false));
        return value >= TimeSpan.Zero && value.TotalMilliseconds < int.MaxValue ? value : throw Bad(key, Allowed);
    }

    public long Size(string key, long min, long max, bool allowsAuto = false)
    {
        string allowed = max == long.MaxValue
            ? $"must be a size of at least {min} bytes, such as 1MiB"
            : $"must be a size from {min} to {max} bytes, such as 1MiB";
        return ScalarText.TryReadSize(Text(key), out long value) && value >= min && value <= max
            ? value
            : throw Bad(key, allowsAuto ? $"{allowed}, or auto" : allowed);
    }

    public int Count(string key, int min = 1, bool allowsAuto = false)
    {
        string allowed = $"must be a whole number of at least {min.ToString(CultureInfo.InvariantCulture)}"
            + (allowsAuto ? ", or auto" : string.Empty);
        int value = Read(key, allowed, () => config.GetInt(key));
        return value >= min ? value : throw Bad(key, allowed);
    }

    public double Fraction(string key)
    {
        const string Allowed = "must be a fraction of at least 0 and below 1, such as 0.01";
        double value = Read(key, Allowed, () => config.GetDouble(key));
        return value is >= 0 and < 1 ? value : throw Bad(key, Allowed);
    }

    public bool Switch(string key) => ScalarText.TryReadSwitch(Text(key), out bool on) ? on : throw Bad(key, "must be on or off");

    public string Text(string key) => Read(key, "must be a string", () => config.GetString(key)) ?? string.Empty;

    /// <summary>The names of an enumeration, in lower case.</summary>
    private object Choice(Type type, string key)
    {
        string text = Text(key);
        string[] names = [.. Enum.GetNames(type).Select(n => n.ToLowerInvariant())];
        int chosen = Array.IndexOf(names, text);
        return chosen >= 0
            ? Enum.Parse(type, text, ignoreCase: true)
            : throw Bad(key, $"must be {string.Join(", ", names[..^1])} or {names[^1]}");
    }

    private object Read(Type type, SettingAttribute setting, string key) =>
        type == typeof(TimeSpan) ? (setting.Min == 0 ? DurationOrNone(key) : Duration(key))
        : type == typeof(bool) ? Switch(key)
        : type == typeof(double) ? Fraction(key)
        : type == typeof(string) ? Text(key)
        : type.IsEnum ? Choice(type, key)
        : setting.IsSize ? Convert.ChangeType(Size(key, setting.Min, setting.Max, setting.AllowsAuto), type, CultureInfo.InvariantCulture)
        : Count(key, (int)setting.Min, setting.AllowsAuto);

    private T Read<T>(string key, string allowed, Func<T> get)
    {
        try
        {
            return get();
        }
        catch (Exception e) when (e is not RaftConfigurationException)
        {
            // The parser's exception types differ from value to value; every one means that the value cannot be read.
            throw Bad(key, allowed, e);
        }
    }

    private string? Raw(string key)
    {
        try
        {
            return config.GetString(key);
        }
        catch (Exception)
        {
            return config.GetValue(key)?.ToString();
        }
    }

    private static string KeyOf(string name) =>
        string.Concat(name.Select((c, i) => char.IsUpper(c) ? $"{(i == 0 ? "" : "-")}{char.ToLowerInvariant(c)}" : c.ToString()));

    // Found once: a node may have thousands of streams.
    private static class Declared<T>
    {
        public static readonly (PropertyInfo Property, SettingAttribute Setting, string Key)[] Settings =
        [
            .. typeof(T).GetProperties()
                .Select(p => (Property: p, Setting: p.GetCustomAttribute<SettingAttribute>()!))
                .Where(p => p.Setting is not null)
                .Select(p => (p.Property, p.Setting, p.Setting.Key ?? KeyOf(p.Property.Name))),
        ];
    }
}
