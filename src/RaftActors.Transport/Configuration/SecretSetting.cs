using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RaftActors.Transport.Configuration;

/// <summary>
/// The setting <c>ssl.secret</c>. Reading it puts this element in its place in the configuration, so that Akka's dump does not show it.
/// Another actor system with the same configuration still gets the secret.
/// </summary>
internal sealed class SecretSetting : IHoconElement
{
    public const string Key = "ssl.secret";

    private const int MinLength = 32;
    private const int MinDistinctCharacters = 8;
    private const int MaxSecrets = 2;

    private readonly string _text;

    private SecretSetting(string text) => _text = text;

    /// <summary>The secrets in their order; empty if none is set.</summary>
    /// <param name="section">The transport's section.</param>
    /// <param name="path">Where that is, for messages.</param>
    /// <exception cref="ConfigurationException">A secret is too weak, or there are too many. The message has none of them.</exception>
    public static string[] Read(Config section, string path) =>
        section.GetValue(Key) is { } value && Hide(value) is { Length: > 0 } text ? Parse(text, $"Raft:Secret ({path}.{Key})") : [];

    /// <summary>Splits the value of a setting into one secret, or an old and a new one.</summary>
    /// <param name="text">The value.</param>
    /// <param name="setting">The setting's name, for messages.</param>
    /// <exception cref="ConfigurationException">A secret is too weak, or there are too many. The message has none of them.</exception>
    public static string[] Parse(string text, string setting)
    {
        // The content of a file may begin with a byte order mark, and end with a line break.
        string[] secrets = text.Trim('\uFEFF').Split(',', StringSplitOptions.TrimEntries);
        string? problem = secrets switch
        {
            _ when Array.Find(secrets, secret => secret.Length < MinLength) is { } weak =>
                $"has a secret of {weak.Length} characters, and needs at least {MinLength}",
            _ when Array.Exists(secrets, secret => secret.Distinct().Count() < MinDistinctCharacters) =>
                $"has a secret with fewer than {MinDistinctCharacters} different characters",
            { Length: > MaxSecrets } => $"has {secrets.Length} secrets, and may have {MaxSecrets}",
            _ => null,
        };
        return problem is null ? secrets : throw new ConfigurationException(
            $"{setting} {problem}. Generate one with 'raftactors secret'. A comma separates an old and a new one.");
    }

    public bool IsString() => true;

    public string GetString() => "(hidden)";

    public bool IsArray() => false;

    public IList<HoconValue> GetArray() => [];

    private static string Hide(HoconValue value)
    {
        lock (value)
        {
            if (value.Values is [SecretSetting hidden])
            {
                return hidden._text;
            }

            string text = value.IsArray() ? string.Join(',', value.GetStringList()) : value.GetString() ?? "";
            if (text.Length > 0)
            {
                value.NewValue(new SecretSetting(text));
            }

            return text;
        }
    }
}
