using System.Diagnostics;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>table.py, which measures the README's program beside its peers, with nodes whose figures are known.</summary>
[Trait("Tier", "Full")]
public sealed class PeersTableSpec
{
    [PythonFact]
    public async Task Table_must_have_each_rate_and_its_ratio_to_braft()
    {
        string tests = Path.Combine(Repository.Root, "tests");
        string standIn = Path.Combine(tests, "RaftActors.Benchmarks", "braft", "stand_in.py");
        string[] arguments =
        [
            Path.Combine(tests, "Peers", "table.py"), "--rows", "--extra", $"fast='{standIn}' --fast", "--braft", standIn,
            "--port", $"{FreePort.Next(1000, 1001, 1002, 1010, 1011, 1012)}", "--clients", "1", "8", "--rounds", "2",
        ];
        ProcessStartInfo info = new("python3", arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using Process process = Process.Start(info)!;
        string[] output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0, string.Concat(output));
        string[] lines = output[0].Split('\n');
        Assert.Contains("| Writes a second | 1 client | 8 clients | first 3 s, 64 clients |", lines);
        Assert.Contains("| braft | 1,000 | 8,000 | 64,000 |", lines);
        Assert.Contains("| fast / braft | 2.00 | 2.00 | 2.00 |", lines);
    }
}
