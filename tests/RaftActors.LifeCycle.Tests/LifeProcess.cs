using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.LifeCycle.Tests;

/// <summary>The process in which tests run their lives. They share it, because the first life also pays for compiling the code.</summary>
public sealed class LifeProcess : IDisposable
{
    private TestProcess? _process;

    /// <summary>The assembly of the life-cycle program, or of a copy.</summary>
    public string Program { get; init; } = Path.Combine(AppContext.BaseDirectory, "RaftActors.LifeCycle.Tests.dll");

    /// <summary>The folder for the traces of failed lives.</summary>
    public string Traces { get; init; } = Path.Combine(Repository.Root, "artifacts", "simulation");

    public async Task RunAsync(params IEnumerable<string> plans)
    {
        foreach (string plan in plans)
        {
            string report = await ReportOnAsync(plan);
            Assert.True(report.StartsWith("passed", StringComparison.Ordinal), report);
        }
    }

    /// <summary>Returns the verdict, the hash of the trace, and what has failed. That is the same in every run of the plan.</summary>
    public async Task<string> ReportOnAsync(string plan)
    {
        try
        {
            TestProcess process = _process ??= Start();
            string line = await process.AskAsync(plan);
            string report = line[..line.LastIndexOf(" in ", StringComparison.Ordinal)];
            while (report.StartsWith("FAILED", StringComparison.Ordinal) && !line.StartsWith("  The trace is in", StringComparison.Ordinal))
            {
                report += $"\n{line = await process.ReadLineAsync()}";
            }

            return report;
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Like <see cref="ReportOnAsync"/>, but a process that ends or hangs fails this life. The next life gets a new one.</summary>
    public async Task<string> ReportOnLifeOrCrashAsync(string plan)
    {
        try
        {
            return await ReportOnAsync(plan);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return $"FAILED {plan}\n  the process has ended or hangs: {e.Message}";
        }
    }

    public void Dispose()
    {
        _process?.Dispose();
        _process = null;
    }

    private TestProcess Start() =>
        TestProgram.Dotnet(Program, "--plans-from-input", "--keep-going", "--out", Traces).LongRunning(TimeSpan.FromMinutes(8)).Start();
}
