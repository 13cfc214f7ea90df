using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors bench</c> finds the load generator of tests/Benchmarks, and that still runs.</summary>
public sealed class BenchSmokeSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Short_run_must_print_one_result_and_leave_no_data()
    {
        // With this election timeout, a pause of the machine does not cost the leader its term.
        string[] options = "--clients 8 --seconds 1 --warm-up 0 --runs 1 --election-timeout 3000".Split(' ');

        ProcessResult run = (await Tool.RunAsync(["bench", .. options, "--data", _folder.Path])).MustBe(ExitCode.Ok);

        JsonElement result = JsonDocument.Parse(Assert.Single(run.Lines)).RootElement;
        Assert.Equal("8 clients, 128 B", result.GetProperty("load").GetString());
        Assert.Equal(0, result.GetProperty("errors").GetInt64());
        Assert.True(result.GetProperty("entries_per_s").GetDouble() > 0);
        Assert.Empty(Directory.GetDirectories(_folder.Path));
    }

    [Fact]
    public async Task Outside_of_the_repository_the_tool_must_say_where_the_load_generator_is()
    {
        // Whoever may write to a folder above the program must not get to run code in it.
        DirectoryInfo installed = Directory.CreateDirectory(_folder.File("tools/Release/net10.0"));
        DirectoryInfo planted = Directory.CreateDirectory(_folder.File("tests/Benchmarks/Cluster/bin/Release/net10.0"));
        await File.WriteAllTextAsync(Path.Combine(planted.FullName, "RaftActors.Bench.dll"), "not a program");

        // As much of the program as it needs to say so. Without its deps.json it looks for nothing else.
        string commandLine = typeof(System.CommandLine.Command).Assembly.Location;
        foreach (string file in new[] { Tool.Assembly, Path.ChangeExtension(Tool.Assembly, "runtimeconfig.json"), commandLine })
        {
            File.Copy(file, Path.Combine(installed.FullName, Path.GetFileName(file)));
        }

        string tool = Path.Combine(installed.FullName, Path.GetFileName(Tool.Assembly));
        ProcessResult run = await TestProgram.Dotnet(tool, "bench", "--limits").RunAsync();

        Assert.Equal(ExitCode.Usage, run.Code);
        Assert.Contains("dotnet run --project tests/Benchmarks/Cluster -c Release -- bench --limits", run.Errors, StringComparison.Ordinal);
    }
}
