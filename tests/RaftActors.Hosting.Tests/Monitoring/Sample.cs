using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftActors.Hosting.Tests.Monitoring;

/// <summary>A series in Prometheus's notation, and its value if it was scraped.</summary>
internal sealed partial record Sample(string Series, double Value = 0)
{
    public string Name => Series.Split('{')[0];

    public IEnumerable<string> Labels => Label().Matches(Series).Select(m => m.Groups[1].Value);

    public string? this[string label] => Label().Matches(Series).FirstOrDefault(m => m.Groups[1].Value == label)?.Groups[2].Value;

    /// <summary>Paced for polling: the answer is large, and changes once a second.</summary>
    public static async Task<Sample[]> ScrapeAsync(HttpClient node)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        return
        [
            .. Line().Matches(await node.GetStringAsync("/metrics"))
                .Select(m => new Sample(m.Groups[1].Value, double.Parse(m.Groups[2].Value, CultureInfo.InvariantCulture))),
        ];
    }

    [GeneratedRegex(@"^(raftactors_\w+(?:\{.*\})?) (\S+)", RegexOptions.Multiline)]
    private static partial Regex Line();

    [GeneratedRegex("(\\w+)=\"([^\"]*)\"")]
    private static partial Regex Label();
}
