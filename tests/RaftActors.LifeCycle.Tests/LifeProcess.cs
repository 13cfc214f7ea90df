using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.LifeCycle.Tests;

/// <summary>The process in which tests run their lives. They share it, because the first life also pays for compiling the code.</summary>
public sealed class LifeProcess : IDisposable
{
    // Lives repeat exactly, so each is run only once.
    private readonly Dictionary<string, LifeReport> _reports = [];
    private TestProcess? _process;

    /// <summary>The assembly of the life-cycle program, or of a copy.</summary>
    public string Program { get; init; } = Path.Combine(AppContext.BaseDirectory, "RaftActors.LifeCycle.Tests.dll");

    /// <summary>The folder for the traces of failed lives.</summary>
    public string Traces { get; init; } = Path.Combine(Repository.Root, "artifacts", "simulation");

    public async Task RunAsync(params IEnumerable<string> plans)
    {
        foreach (string plan in plans)
        {
            (await ReportOnAsync(plan)).MustHavePassed();
        }
    }

    public void Dispose()
    {
        _process?.Dispose();
        _process = null;
    }

    internal async Task<LifeReport> ReportOnAsync(string plan)
    {
        if (_reports.TryGetValue(plan, out LifeReport? earlier))
        {
            return earlier;
        }

        try
        {
            TestProcess process = _process ??= Start();
            HangWatch watch = new(process.ProcessorTime);
            await process.TypeAsync($"{plan}\n");
            string line = await ReadLineAsync(process, watch);
            string report = line[..line.LastIndexOf(" in ", StringComparison.Ordinal)];
            while (report.StartsWith("FAILED", StringComparison.Ordinal) && !line.StartsWith("  The trace is in", StringComparison.Ordinal))
            {
                report += $"\n{line = await ReadLineAsync(process, watch)}";
            }

            return _reports[plan] = new LifeReport(report);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Like <see cref="ReportOnAsync"/>, but a process that ends or hangs fails this life. The next life gets a new one.</summary>
    internal async Task<LifeReport> ReportOnLifeOrCrashAsync(string plan)
    {
        try
        {
            return await ReportOnAsync(plan);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return new LifeReport($"FAILED {plan}\n  the process has ended or hangs: {e.Message}");
        }
    }

    /// <summary>Waits for the next line of a report. Throws a <see cref="TimeoutException"/> if the life hangs.</summary>
    private static async Task<string> ReadLineAsync(TestProcess process, HangWatch watch)
    {
        Task<string> line = process.ReadLineAsync();
        while (await Task.WhenAny(line, Task.Delay(HangWatch.Interval)) != line)
        {
            if (watch.WhyHung(process.ProcessorTime) is { } why)
            {
                throw new TimeoutException($"The life hangs: {why}. {process}");
            }
        }

        return await line;
    }

    private TestProcess Start() => TestProgram.Dotnet(Program, "--plans-from-input", "--keep-going", "--out", Traces)
        .AsTestHost().LongRunning(Timeout.InfiniteTimeSpan).Start();
}
