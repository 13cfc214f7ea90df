using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.Hosting;

/// <summary>
/// Reads and writes <see cref="RaftNodeOptions.BackupRetention"/>. The binder of .NET would refuse <c>7d</c>, and read <c>24:00:00</c> as
/// 24 days. A misread retention deletes backups or keeps erased data, so ambiguous forms are refused, such as <c>6m</c>.
/// </summary>
internal static partial class RetentionText
{
    public const string Key = nameof(RaftNodeOptions.BackupRetention);

    private const RegexOptions Options = RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;
    private const string Allowed = "must be from 10s to 3650d, written as 7d, 36h, 90min or 30s, or as days.hh:mm:ss, such as 7.00:00:00";

    private static readonly TimeSpan Min = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Max = TimeSpan.FromDays(3650);

    /// <exception cref="RaftConfigurationException">The text has another form, or is out of range.</exception>
    public static TimeSpan Parse(string key, string text)
    {
        TimeSpan value = default;
        if (WithUnit().Match(text.Trim()) is { Success: true, Groups: var parts })
        {
            int seconds = char.ToLowerInvariant(parts["unit"].Value[0]) switch { 'd' => 86_400, 'h' => 3600, 'm' => 60, _ => 1 };
            double number = double.Parse(parts["number"].Value, CultureInfo.InvariantCulture);
            value = TimeSpan.FromSeconds(Math.Min(number * seconds, int.MaxValue));
        }
        else if (WithColons().IsMatch(text.Trim()))
        {
            _ = TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out value);
        }

        return Check(key, text, value);
    }

    /// <exception cref="RaftConfigurationException">The value is out of range.</exception>
    public static string ToHocon(TimeSpan value) =>
        string.Create(CultureInfo.InvariantCulture, $"{(long)Check(Key, value.ToString(), value).TotalSeconds}s");

    private static TimeSpan Check(string key, string text, TimeSpan value) =>
        value >= Min && value <= Max ? value : throw new RaftConfigurationException(key, text, Allowed);

    [GeneratedRegex(@"^(?<number>[0-9]+(\.[0-9]+)?) ?(?<unit>d|days?|h|hours?|min|minutes?|s|seconds?)$", Options, Timeout.Infinite)]
    private static partial Regex WithUnit();

    [GeneratedRegex(@"^([0-9]+\.)?([01]?[0-9]|2[0-3]):[0-9]{2}:[0-9]{2}(\.[0-9]+)?$", Options, Timeout.Infinite)]
    private static partial Regex WithColons();
}
