using System.Globalization;

namespace RaftActors.Bench;

/// <summary>The cost of a node whose streams nobody uses; of several nodes the highest.</summary>
internal sealed record IdleCost(double CpuPercent, double HeapKibPerStream, double RssMb, IReadOnlyList<int> Leads)
{
    public string ToJson() => string.Create(
        CultureInfo.InvariantCulture,
        $"{{\"cpu_percent\":{CpuPercent:F2},\"heap_kib_per_stream\":{HeapKibPerStream:F1},\"rss_mb\":{RssMb:F0},\"leaders\":[{string.Join(',', Leads)}]}}");
}

/// <summary>Many streams that nobody uses: with all nodes, with one killed, and with that one back.</summary>
internal sealed record IdleResult(
    string System, int Streams, int ElectionTimeoutMs, double LedSeconds, double FailoverSeconds, IdleCost All, IdleCost OneKilled, IdleCost OneBack)
{
    public string ToJson() => string.Create(
        CultureInfo.InvariantCulture,
        $"{{\"system\":\"{System}\",\"load\":\"idle\",\"streams\":{Streams},\"election_timeout_ms\":{ElectionTimeoutMs},\"all_led_s\":{LedSeconds:F2},\"all_led_after_kill_s\":{FailoverSeconds:F2},\"idle\":{All.ToJson()},\"one_killed\":{OneKilled.ToJson()},\"one_back\":{OneBack.ToJson()},\"errors\":0}}");
}
