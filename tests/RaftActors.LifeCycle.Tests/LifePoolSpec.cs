using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests;

public sealed class LifePoolSpec : IDisposable
{
    private static readonly Plan Failing = Plan.Parse("1 3 automatic 25 wal brief unsynced Storm+PowerLoss");
    private static readonly Plan[] Passing = [.. Enumerable.Range(2, 3).Select(seed => Plan.Parse($"{seed} 3 automatic 25 brief idle"))];

    private readonly TemporaryFolder _traces = new();
    private readonly StringWriter _output = new();

    public void Dispose()
    {
        _output.Dispose();
        _traces.Dispose();
    }

    [Fact]
    public async Task Several_processes_run_each_life_once_and_report_the_one_that_fails()
    {
        LifePool pool = new(TextWriter.Synchronized(_output), _traces.Path) { Jobs = 2, KeepsGoing = true };

        Plan[] failed = await pool.RunAsync([Failing, .. Passing]);

        string[] lines = $"{_output}".ReplaceLineEndings("\n").TrimEnd().Split('\n');
        Assert.Same(Failing, Assert.Single(failed));
        Assert.All(Passing, plan => Assert.Single(lines, line => line.StartsWith($"passed {plan} (", StringComparison.Ordinal)));
        Assert.Contains($"  The trace is in {Assert.Single(Directory.GetFiles(_traces.Path))}", lines);
        Assert.Equal("3 of 4 lives passed.", lines[^1]);
    }

    [Fact]
    public async Task No_life_starts_after_a_failure_unless_the_pool_keeps_going()
    {
        LifePool pool = new(_output, _traces.Path) { Jobs = 1, KeepsGoing = false };

        Plan[] failed = await pool.RunAsync([Failing, .. Passing]);

        Assert.Same(Failing, Assert.Single(failed));
        Assert.EndsWith("0 of 1 lives passed.", $"{_output}".TrimEnd(), StringComparison.Ordinal);
    }
}
