using RaftActors.Runner.TestLogger;

namespace RaftActors.Runner.Resuming;

/// <summary>Says which commit each result of a run is from.</summary>
/// <param name="revision">The sources of the run.</param>
internal sealed class RevisionReport(string revision)
{
    private readonly List<(string Project, RecordedTest Test)> _results = [];

    /// <summary>One line for each test.</summary>
    public IEnumerable<string> Tests => _results.Select(result => $"{result.Test}");

    /// <summary>One line if all results are of the run's sources, and otherwise one for each project and revision.</summary>
    public IEnumerable<string> Summary => Warning is null
        ? [$"All results are from {revision}."]
        : _results.CountBy(result => (result.Test.Revision, result.Project))
            .Select(group => $"{group.Value,6} results of {group.Key.Project} are from {group.Key.Revision}");

    /// <summary>Null if all results are of the run's sources.</summary>
    public string? Warning => _results.Count(result => result.Test.Revision != revision) is > 0 and int others
        ? $"NOT a verdict on {revision}: {others} results are from other commits or uncommitted changes. --resume repeats them."
        : null;

    public void Add(string project, IEnumerable<RecordedTest> tests) => _results.AddRange(tests.Select(test => (project, test)));
}
