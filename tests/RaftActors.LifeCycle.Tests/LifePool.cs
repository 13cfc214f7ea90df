using System.Collections.Concurrent;
using RaftActors.LifeCycle.Tests.Driver;

namespace RaftActors.LifeCycle.Tests;

/// <summary>Runs lives in several processes at once, because a process can run only one at a time.</summary>
/// <param name="output">Gets the report on each life as it ends. It must be thread-safe.</param>
/// <param name="traces">The folder for the traces of failed lives.</param>
internal sealed class LifePool(TextWriter output, string traces)
{
    private readonly ConcurrentQueue<Plan> _failed = new();
    private int _ended;

    public required int Jobs { get; init; }

    /// <summary>Otherwise no life starts after the first failure.</summary>
    public required bool KeepsGoing { get; init; }

    /// <summary>Returns the plans that have failed, in the order in which they ended.</summary>
    public async Task<Plan[]> RunAsync(IEnumerable<Plan> plans)
    {
        ConcurrentQueue<Plan> waiting = new(plans);
        await Task.WhenAll(Enumerable.Range(0, Math.Min(Jobs, waiting.Count)).Select(_ => WorkAsync(waiting)));
        await output.WriteLineAsync($"{_ended - _failed.Count} of {_ended} lives passed.");
        return [.. _failed];
    }

    private async Task WorkAsync(ConcurrentQueue<Plan> waiting)
    {
        using LifeProcess process = new() { Traces = traces };
        while ((KeepsGoing || _failed.IsEmpty) && waiting.TryDequeue(out Plan? plan))
        {
            LifeReport report = await process.ReportOnLifeOrCrashAsync($"{plan}");
            if (!report.HasPassed)
            {
                _failed.Enqueue(plan);
            }

            Interlocked.Increment(ref _ended);
            await output.WriteLineAsync(report.Text);
        }
    }
}
