using System.Globalization;
using Akka.Configuration;

namespace RaftActors.Transport.Configuration;

/// <summary>Reads one section and says which key holds which wrong value, and what it may be.</summary>
/// <param name="config">The section, with the defaults behind it.</param>
/// <param name="path">Where it lies in the configuration.</param>
internal sealed class SettingsSection(Config config, string path)
{
    private static readonly Config Defaults = RaftTransport.DefaultConfig.GetConfig("raft-actors.transport.tcp");

    private readonly Config _config = config.WithFallback(Defaults);

    public string Text(string key) => _config.GetString(key, "")?.Trim() ?? "";

    /// <inheritdoc cref="SecretSetting.Read"/>
    public string[] Secrets() => SecretSetting.Read(config, path);

    public bool Switch(string key) => Text(key).ToLowerInvariant() switch
    {
        "on" or "true" or "yes" => true,
        "off" or "false" or "no" => false,
        _ => throw Wrong(key, "on or off"),
    };

    public string OneOf(string key, params string[] allowed)
    {
        string value = Text(key).ToLowerInvariant();
        return value.Length == 0 ? allowed[0] : allowed.Contains(value) ? value : throw Wrong(key, string.Join(" or ", allowed));
    }

    public int Number(string key, int least, int most) =>
        int.TryParse(Text(key), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int value)
        && value >= least && value <= most
            ? value
            : throw Wrong(key, $"a number from {least} to {most}");

    public int Bytes(string key, int least, int most)
    {
        long? value = Read(key, k => _config.GetByteSize(k, null));
        return value >= least && value <= most ? (int)value.Value : throw Wrong(key, $"a size from {least} to {most} bytes, such as 4 MiB");
    }

    public TimeSpan Time(string key, TimeSpan least, TimeSpan most)
    {
        TimeSpan? value = Read<TimeSpan?>(key, k => _config.GetTimeSpan(k));
        return value >= least && value <= most ? value.Value : throw Wrong(key, $"a time from {least} to {most}, such as 15 s");
    }

    public ConfigurationException Wrong(string key, string allowed) =>
        new($"{path}.{key} is [{Text(key)}]; allowed is {allowed}.");

    private static T? Read<T>(string key, Func<string, T?> read)
    {
        try
        {
            return read(key);
        }
        catch (Exception)
        {
            // The caller knows what would be right.
            return default;
        }
    }
}
