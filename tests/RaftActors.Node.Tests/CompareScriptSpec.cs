using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>compare.py, which measures RaftActors beside braft, with nodes whose figures are known on both sides.</summary>
public sealed class CompareScriptSpec
{
    private static readonly string Folder = Path.Combine(Repository.Root, "tests", "RaftActors.Benchmarks", "braft");

    [PythonFact]
    public async Task Table_must_have_a_line_for_each_run_and_the_ratios_of_the_medians()
    {
        // Three nodes on each side, which listen 1000 above their ports.
        int port = FreePort.Next(1000, 1001, 1002, 1010, 1011, 1012);
        string standIn = Path.Combine(Folder, "stand_in.py");
        string[] options =
        [
            "--braft", standIn, "--port", port.ToString(CultureInfo.InvariantCulture),
            "--clients", "1,8", "--rounds", "2", "--seconds", "0.1", "--warm-up", "0.1",
        ];
        string[] ours = [standIn, "--fast", "--id", "{id}", "--data", "{dir}", "--ports", "{ports}"];
        ProcessStartInfo info = new("python3", [Path.Combine(Folder, "compare.py"), .. options, "--", .. ours])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process process = Process.Start(info)!;
        Task<string> errors = process.StandardError.ReadToEndAsync();
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0, output + await errors);
        string[] lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(
            ["1 braft", "1 braft", "1 ours", "1 ours", "2 ours", "2 ours", "2 braft", "2 braft"],
            lines.Where(line => line.StartsWith("round ", StringComparison.Ordinal)).Select(line => string.Join(' ', line.Split(' ')[1..3])));
        JsonElement[] medians = [.. lines.Where(line => line.StartsWith('{')).Select(line => JsonDocument.Parse(line).RootElement)];
        Assert.Equal([1, 8], medians.Select(m => m.GetProperty("clients").GetInt32()));
        Assert.Equal([1000, 8000], medians.Select(m => m.GetProperty("braft_per_s").GetDouble()));
        Assert.All(medians, m => Assert.Equal(2, m.GetProperty("ratio_per_s").GetDouble()));
        Assert.All(medians, m => Assert.Equal(1, m.GetProperty("ratio_p99_ms").GetDouble()));
    }
}
