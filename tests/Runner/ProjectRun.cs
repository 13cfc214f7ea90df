using System.Diagnostics;
using System.Xml.Linq;
using RaftActors.Runner.Resuming;
using RaftActors.Runner.TestLogger;

namespace RaftActors.Runner;

/// <summary>Runs the tests of one project with <c>dotnet test</c>, except those that a resumed run skips.</summary>
/// <param name="results">The folder of the run's results.</param>
internal sealed class ProjectRun(TestProject project, Options options, ProjectRecord record, string results)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    /// <summary>Whether it gets a smaller share of the processor than the projects beside it.</summary>
    public required bool HasLowPriority { get; init; }

    private string[] FilterOption => ["--filter", options.Filter];

    public async Task<ProjectResult> RunAsync(CancellationToken stop)
    {
        if (record.HasPassed(options.Resume))
        {
            return new ProjectResult(project.Name, 0, "", TimeSpan.Zero, new ProcessorUsage(0), []) { Resumed = record.Tests };
        }

        RecordedTest[] resumed = await record.TestsToSkipAsync(options.Resume, ListTestsAsync);
        record.Begin(resumed);
        ProjectResult result = await RunAsync(TestCommand(resumed), stop);
        if (!stop.IsCancellationRequested)
        {
            record.End(hasPassed: result.Failed == 0);
        }

        return result with { Resumed = resumed };
    }

    private async Task<ProjectResult> RunAsync(ProcessStartInfo command, CancellationToken stop)
    {
        Stopwatch clock = Stopwatch.StartNew();
        using Process process = Process.Start(command)!;
        using CancellationTokenRegistration kill = stop.Register(() => process.Kill(entireProcessTree: true));
        Task<string[]> output = Task.WhenAll(process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        ProcessorUsage usage = new(process.Id);
        Task exit = process.WaitForExitAsync(CancellationToken.None);
        while (!process.HasExited)
        {
            usage.Sample();
            await Task.WhenAny(exit, Task.Delay(SampleInterval, CancellationToken.None));
        }

        // A node that a dead test host has left behind keeps the pipes open.
        await Task.WhenAny(output, Task.Delay(TimeSpan.FromSeconds(5), stop));
        string text = output.IsCompletedSuccessfully ? string.Concat(await output) : "";
        TestResult[] tests = TestResult.ReadAll(Path.Combine(results, $"{project}.trx"));
        return new ProjectResult(project.Name, process.ExitCode, text, clock.Elapsed, usage, tests);
    }

    /// <returns>The display names. None if they cannot be listed, and then no test is skipped.</returns>
    private async Task<string[]> ListTestsAsync()
    {
        const string Indent = "    ";
        (int exitCode, string output) = await Command.RunAsync("dotnet", ["test", project.Assembly, "--list-tests", .. FilterOption]);
        IEnumerable<string> lines = exitCode == 0 ? output.ReplaceLineEndings("\n").Split('\n') : [];
        return [.. lines.Where(line => line.StartsWith(Indent, StringComparison.Ordinal)).Select(line => line[Indent.Length..])];
    }

    /// <summary>Writes the filter of a resumed run to a file, because it is too long for a command line.</summary>
    private string WriteSettings(RecordedTest[] resumed)
    {
        string file = Path.Combine(results, $"{project}.runsettings");
        string filter = ProjectRecord.FilterWithout(resumed, options.Filter);
        new XElement("RunSettings", new XElement("RunConfiguration", new XElement("TestCaseFilter", filter))).Save(file);
        return file;
    }

    /// <summary>After this time, a test counts as hung.</summary>
    private string HangTimeout()
    {
        // One test of these projects may wait for many lives, such as a whole hunt for mutants. Each life has a limit of its own.
        bool runsLives = project.Name is "RaftActors.LifeCycle.Tests" or "RaftActors.Mutants.Tests";
        if ((options.Tiers & (Tiers.Extended | Tiers.Search)) == 0)
        {
            return runsLives ? "45m" : "20m";
        }

        // The longest other test publishes for four platforms and then runs under an emulator.
        return runsLives ? "4h" : "45m";
    }

    private ProcessStartInfo TestCommand(RecordedTest[] resumed)
    {
        // Linux shares the processor between sessions (autogroups), so the many threads of one project cannot starve another.
        string nice = HasLowPriority ? "echo 5 2>/dev/null >/proc/self/autogroup; " : "";
        string[] session = OperatingSystem.IsLinux() ? ["setsid", "sh", "-c", $"{nice}exec \"$@\"", "sh"] : [];
        string[] filter = resumed.Length > 0 ? ["--settings", WriteSettings(resumed)] : FilterOption;
        string[] words =
        [
            .. session, "dotnet", "test", project.Assembly, "--nologo", .. filter,
            "--results-directory", results, "--logger", $"trx;LogFileName={project}.trx", "--logger", "console;verbosity=quiet",
            "--test-adapter-path", AppContext.BaseDirectory, "--logger", record.Logger,
            "--blame-hang-timeout", HangTimeout(),
        ];
        return new ProcessStartInfo(words[0], words[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                // Test processes, and the nodes that they start, spend much of their short lives in the JIT. The numbers are hexadecimal.
                ["DOTNET_TieredPGO"] = "0",
                ["DOTNET_TC_CallCountThreshold"] = "1000",
                ["DOTNET_EnableWriteXorExecute"] = "0",

                // Any delay begins again with each method that runs for the first time, so a test host would optimize almost nothing.
                ["DOTNET_TC_CallCountingDelayMs"] = "0",

                // With the default of a few MiB, many collections stop all threads, and keep the objects of a test that is about to end.
                ["DOTNET_GCgen0size"] = "4000000",

                // A thread that spins for work takes the processor from another project.
                ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",

                // Nodes keep their host records there, which must not pile up in the user's own folder.
                ["XDG_DATA_HOME"] = Path.GetFullPath(Path.Combine(results, "hosts")),

                // TestProgram reads it.
                ["RAFT_PRECOMPILED_PROGRAMS"] = project.PrecompiledPrograms,
            },
        };
    }
}
