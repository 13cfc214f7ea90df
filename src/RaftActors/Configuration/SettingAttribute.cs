namespace RaftActors.Internal.Configuration;

/// <summary>A property that <see cref="SettingsReader.All"/> reads from the configuration, by its type.</summary>
/// <param name="key">The key; null for the property's name: <c>MaxBatchBytes</c> is <c>max-batch-bytes</c>.</param>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class SettingAttribute(string? key = null) : Attribute
{
    public string? Key { get; } = key;

    /// <summary>The minimum; 0 lets a duration be none.</summary>
    public long Min { get; init; } = 1;

    /// <summary>The maximum of a size.</summary>
    public long Max { get; init; } = long.MaxValue;

    /// <summary>A number of bytes, such as 1MiB.</summary>
    public bool IsSize { get; init; }

    /// <summary>The size or count may be <c>auto</c>, which leaves the property as it is.</summary>
    public bool AllowsAuto { get; init; }
}
