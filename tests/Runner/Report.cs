using System.Diagnostics;
using RaftActors.Runner.Resuming;
using RaftActors.Runner.TestLogger;
using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner;

/// <summary>Prints the progress of a run, its failures and its slowest classes. Thread-safe.</summary>
internal sealed class Report
{
    private const int SlowestClasses = 15;
    private const int RepeatedFailures = 5;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<ProjectResult> _results = [];
    private readonly RevisionReport _revisions;
    private readonly int _projects;

    public Report(string folder, int projects, string revision)
    {
        Folders.Delete(folder);
        Folder = Directory.CreateDirectory(folder).FullName;
        _projects = projects;
        _revisions = new RevisionReport(revision);
    }

    public string Folder { get; }

    /// <summary>Read it only when no project is running.</summary>
    public IReadOnlyList<ProjectResult> Results => _results;

    private string Now => $"[{(int)_clock.Elapsed.TotalMinutes,2}:{_clock.Elapsed.Seconds:00}]";

    public void Started(TestProject project) => Console.WriteLine($"{Now} {project} starts");

    /// <param name="recorded">The same results, with their revisions.</param>
    public void Add(ProjectResult result, RecordedTest[] recorded)
    {
        lock (_results)
        {
            _results.Add(result);
            _revisions.Add(result.Name, recorded);
            string[] resumed = result.Resumed.Length > 0 ? [$"    {result.Resumed.Length} of these results are from an earlier run"] : [];
            string processor = ProcessorUsage.IsMeasured ? $", {result.Usage.Seconds:F0} s of processor time" : "";
            Console.WriteLine(string.Join('\n', (string[])
            [
                $"{Now} {result.Name} ({_results.Count} of {_projects}): {Counts(result)} in {result.Wall.TotalSeconds:F0} s{processor}",
                .. resumed,
                .. result.Tests.Where(test => !test.HasPassed).Select(test => test.Explain()),
                .. result.ExitCode != 0 ? [result.Output] : Array.Empty<string>(),
            ]));
        }
    }

    /// <returns>Whether the run has passed.</returns>
    public bool Finish()
    {
        string[] table =
        [
            "  wall s  processor s  tests  class",
            .. from result in _results
               let processor = result.Usage.ByClass(result.Tests)
               from tests in result.Tests.GroupBy(test => test.Class)
               let wall = tests.Sum(test => test.Duration.TotalSeconds)
               let used = ProcessorUsage.IsMeasured ? $"{processor.GetValueOrDefault(tests.Key):F1}" : "-"
               orderby wall descending
               select $"{wall,8:F1}  {used,11}  {tests.Count(),5}  {tests.Key}",
        ];
        string classes = Path.Combine(Folder, "classes.txt");
        File.WriteAllLines(classes, table);
        Console.WriteLine($"\nThe slowest classes (all are in {Path.GetRelativePath(".", classes)}):");
        Console.WriteLine(string.Join('\n', table.Take(1 + SlowestClasses)));

        // Once more, because a CI service may show only the end of a long run.
        foreach (TestResult failure in _results.SelectMany(result => result.Tests).Where(test => test.HasFailed).Take(RepeatedFailures))
        {
            Console.WriteLine(failure.Explain());
        }

        string commits = Path.Combine(Folder, "commits.txt");
        File.WriteAllLines(commits, _revisions.Tests);
        Console.WriteLine($"\n{string.Join('\n', _revisions.Summary)}\n{Path.GetRelativePath(".", commits)} has each test's commit.");

        // build.sh prints this file last.
        File.WriteAllLines(Path.Combine(Folder, "counts.txt"), new[] { _revisions.Warning, Counts([.. _results]) }.OfType<string>());
        string[] failed = [.. _results.Where(result => result.Failed > 0).Select(result => result.Name)];
        string? problem = failed.Length > 0 ? $"Failing test projects: {string.Join(", ", failed)}"
            : _results.Count < _projects ? "The run was interrupted."
            : _results.TrueForAll(result => result.Passed == 0) ? "No test ran."
            : null;
        Console.WriteLine(problem);
        return problem is null;
    }

    private static string Counts(params ProjectResult[] results) =>
        $"{results.Sum(r => r.Passed)} passed, {results.Sum(r => r.Failed)} failed, {results.Sum(r => r.Skipped)} skipped";
}
