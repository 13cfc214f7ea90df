using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Monitoring;

/// <summary>The files in config/prometheus, as Prometheus evaluates them.</summary>
[Trait("Tier", "Quick")]
public sealed partial class AlertsSpec : IDisposable
{
    internal static readonly string Folder = Path.Combine(Repository.Root, "config", "prometheus");

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [PromtoolFact]
    [Trait("Tier", "Full")]
    public Task Rules_must_pass_their_tests() => PromtoolAsync("test", "rules", Path.Combine(Folder, "alerts.test.yml"));

    [Fact]
    public void Every_alert_must_fire_in_a_test_and_stand_in_the_manual()
    {
        string tests = File.ReadAllText(Path.Combine(Folder, "alerts.test.yml")).ReplaceLineEndings("\n");
        string manual = File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/metrics.md"));
        string[] alerts = [.. Alert().Matches(File.ReadAllText(Path.Combine(Folder, "alerts.yml"))).Select(m => m.Groups[1].Value)];

        Assert.NotEmpty(alerts);
        Assert.All(alerts, alert => Assert.Contains($"alertname: {alert}\n    exp_alerts:", tests, StringComparison.Ordinal));
        Assert.All(alerts, alert => Assert.Contains($"`{alert}`", manual, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_alert_must_have_the_severity_that_the_manual_gives()
    {
        string manual = File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/metrics.md"));
        string[] rules = File.ReadAllText(Path.Combine(Folder, "alerts.yml")).Split("- alert: ")[1..];

        Assert.All(rules, rule =>
            Assert.Contains($"| `{rule.Split()[0]}` | {Severity().Match(rule).Groups[1]} |", manual, StringComparison.Ordinal));
    }

    [PromtoolFact]
    public async Task Every_query_of_the_Grafana_dashboard_must_be_valid()
    {
        JsonArray panels = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "grafana.json")))!["panels"]!.AsArray();
        var rules = panels.SelectMany(p => p!["targets"]!.AsArray()).Select((t, i) => new { record = $"r{i}", expr = (string)t!["expr"]! });

        await PromtoolAsync("check", "rules", Write(new { groups = new[] { new { name = "grafana", rules } } }));
    }

    // The connection between the nodes stays open, and without writes nobody falls behind.
    [PromtoolFact]
    [Trait("Tier", "Full")]
    public async Task Metrics_of_a_quiet_stream_that_has_lost_a_member_must_raise_the_alert()
    {
        await using HostCluster cluster = new(3, CounterApp.AddPrometheus, akka => akka.WithRaftStream<Counter>("quiet"))
        {
            Endpoints = CounterApp.MapPrometheus,
            Timeouts = HostCluster.QuickElections,
            Settings = "raft-actors.stream-defaults.stop-timeout = 200ms",
        };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await RaftStreams.Get(cluster.System(3)).StopAllAsync();

        Sample[] scraped = await Poll.UntilAsync(
            async () => (await Sample.ScrapeAsync(cluster.Http(1))).Where(s => s["raftactors_stream_name"] == "quiet").ToArray(),
            all => all.Where(s => s.Name == "raftactors_peer_up").OrderBy(s => s["raftactors_peer_id"]).Select(s => s.Value).ToArray()
                is [1, 0]);

        object[] expected = [new { exp_labels = new { severity = "warning", raftactors_peer_id = "3" } }];
        var test = new
        {
            interval = "1m",
            input_series = scraped.Select(s => new { series = s.Series, values = FormattableString.Invariant($"{s.Value:0.######}x5") }),
            alert_rule_test = new[] { new { eval_time = "3m", alertname = "RaftMemberDown", exp_alerts = expected } },
        };
        string[] rules = [Path.Combine(Folder, "alerts.yml")];
        await PromtoolAsync("test", "rules", Write(new { rule_files = rules, tests = new[] { test } }));
    }

    private static async Task PromtoolAsync(params string[] arguments) =>
        (await new TestProgram([PromtoolFactAttribute.Program!, .. arguments]).RunAsync()).MustBe(0, "SUCCESS");

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Alert();

    [GeneratedRegex(@"labels: \{ severity: (critical|warning)\b")]
    private static partial Regex Severity();

    // JSON is YAML too.
    private string Write(object content)
    {
        File.WriteAllText(_folder.File("input.yml"), JsonSerializer.Serialize(content));
        return _folder.File("input.yml");
    }
}
