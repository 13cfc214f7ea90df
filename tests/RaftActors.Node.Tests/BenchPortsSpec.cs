using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors bench</c> measures several streams on a shared port, and on a port each.</summary>
public sealed class BenchPortsSpec
{
    [Theory]
    [InlineData("--streams 2", "2 streams")]
    [InlineData("--streams 2 --own-ports", "2 streams with ports of their own")]
    public async Task Run_must_report_throughput_and_latency(string streams, string load)
    {
        using TemporaryFolder folder = new();

        // With this election timeout, a pause of the machine does not cost a leader its term.
        string[] options = $"{streams} --clients 8 --seconds 1 --warm-up 0 --runs 1 --election-timeout 3000".Split(' ');
        ProcessResult run = (await Tool.RunAsync(["bench", .. options, "--data", folder.Path])).MustBe(ExitCode.Ok);

        JsonElement result = JsonDocument.Parse(Assert.Single(run.Lines)).RootElement;
        Assert.EndsWith(load, result.GetProperty("load").GetString(), StringComparison.Ordinal);
        Assert.Equal(0, result.GetProperty("errors").GetInt64());
        Assert.True(result.GetProperty("entries_per_s").GetDouble() > 0);
        Assert.True(result.GetProperty("p99_ms").GetDouble() > 0);
    }
}
