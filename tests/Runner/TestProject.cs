using System.Diagnostics;

namespace RaftActors.Runner;

/// <summary>A test project that has been built.</summary>
internal sealed class TestProject(string file, string configuration)
{
    /// <summary>These start first, in this order, so that the run does not end with one long project alone.</summary>
    private static readonly string[] Longest =
    [
        "FaultInjection", "Hosting", "Persistence", "Node", "LifeCycle", "TestKit", "RaftActors.Tests", "Coordination", "Journal", "Sqlite",
        "EntityFrameworkCore", "Dcf",
    ];

    private static readonly string[] ProcessorBound = ["Analyzers", "LifeCycle", "Mutants", "Protocol", "TestKit"];

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    private readonly string _folder = Path.GetDirectoryName(file)!;

    public string Name { get; } = Path.GetFileNameWithoutExtension(file);

    /// <summary>Its tests run in virtual time, so they never wait.</summary>
    public bool IsProcessorBound => ProcessorBound.Any(Name.Contains);

    public static TestProject[] FindAll(string configuration) =>
    [
        .. Directory.GetDirectories("tests")
            .SelectMany(folder => Directory.GetFiles(folder, "*Tests.csproj"))
            .Select(file => new TestProject(file, configuration))
            .OrderBy(project => Longest.TakeWhile(name => !project.Name.Contains(name, StringComparison.Ordinal)).Count())
            .ThenBy(project => project.Name, StringComparer.Ordinal),
    ];

    public bool SourcesContain(string text) => Directory.EnumerateFiles(_folder, "*.cs", SearchOption.AllDirectories)
        .Any(source => File.ReadAllText(source).Contains(text, StringComparison.Ordinal));

    public async Task<ProjectResult> RunAsync(Selection selection, string results, CancellationToken stop)
    {
        Stopwatch clock = Stopwatch.StartNew();
        using Process process = Process.Start(Command(selection, results))!;
        using CancellationTokenRegistration kill = stop.Register(() => process.Kill(entireProcessTree: true));
        Task<string[]> output = Task.WhenAll(process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        ProcessorUsage usage = new(process.Id);
        while (!process.HasExited)
        {
            usage.Sample();
            await Task.Delay(SampleInterval, CancellationToken.None);
        }

        // A node that a dead test host has left behind keeps the pipes open.
        await Task.WhenAny(output, Task.Delay(TimeSpan.FromSeconds(5), stop));
        string text = output.IsCompletedSuccessfully ? string.Concat(await output) : "";
        TestResult[] tests = TestResult.ReadAll(Path.Combine(results, $"{Name}.trx"));
        return new ProjectResult(Name, process.ExitCode, text, clock.Elapsed, usage, tests);
    }

    public override string ToString() => Name;

    private ProcessStartInfo Command(Selection selection, string results)
    {
        // Linux shares the processor between sessions (autogroups), so the many threads of one project cannot starve another.
        // Tests in virtual time get a smaller share, because they have no timeouts to meet.
        string nice = IsProcessorBound ? "echo 5 2>/dev/null >/proc/self/autogroup; " : "";
        string[] words =
        [
            .. OperatingSystem.IsLinux() ? ["setsid", "sh", "-c", $"{nice}exec \"$@\"", "sh"] : Array.Empty<string>(),
            "dotnet", "test", Path.Combine(_folder, "bin", configuration, "net10.0", $"{Name}.dll"), "--nologo",
            "--results-directory", results, "--logger", $"trx;LogFileName={Name}.trx", "--logger", "console;verbosity=quiet",
            "--blame-hang-timeout", selection.HangTimeout,
            .. selection.Filter != "" ? ["--filter", selection.Filter] : Array.Empty<string>(),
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
                ["DOTNET_TC_CallCountingDelayMs"] = "100",
                ["DOTNET_EnableWriteXorExecute"] = "0",

                // A thread that spins for work takes the processor from another project.
                ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
            },
        };
    }
}
