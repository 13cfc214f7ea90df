using RaftActors.Runner.TestLogger;

namespace RaftActors.Runner;

/// <summary>How the run of one project has ended.</summary>
internal sealed record ProjectResult(string Name, int ExitCode, string Output, TimeSpan Wall, ProcessorUsage Usage, TestResult[] Tests)
{
    /// <summary>The results of earlier runs, whose tests this run has not repeated. None of them is a failure.</summary>
    public RecordedTest[] Resumed { get; init; } = [];

    public int Passed => Tests.Count(test => test.HasPassed) + Resumed.Count(test => test.HasPassed);

    public int Skipped => Tests.Count(test => test.IsSkipped) + Resumed.Count(test => test.IsSkipped);

    /// <summary>A test host that died counts as a failure.</summary>
    public int Failed => Math.Max(Tests.Count(test => test.HasFailed), ExitCode == 0 ? 0 : 1);
}
