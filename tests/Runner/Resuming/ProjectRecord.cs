using System.Collections;
using System.Text.RegularExpressions;
using RaftActors.Runner.TestLogger;
using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner.Resuming;

/// <summary>The file with a project's latest results, which a later run resumes from.</summary>
/// <remarks>
/// It starts with the results that the run has taken over. The <see cref="RecordLogger"/> appends the new ones, and a run that was not
/// interrupted appends its verdict.
/// </remarks>
/// <param name="revision">The sources of the current run.</param>
internal sealed class ProjectRecord(string file, string revision)
{
    /// <summary>Each test is compared with each name in the filter, so of a larger project only the slowest tests are skipped.</summary>
    private const int MaxSkippedNames = 1000;

    private const string FailedVerdict = "failed";

    /// <summary>The value of the option <c>--logger</c> that appends to this record.</summary>
    public string Logger => $"record;File={file};Revision={revision}";

    public RecordedTest[] Tests => [.. Lines.Select(RecordedTest.Parse).OfType<RecordedTest>()];

    private string PassedVerdict => $"passed {revision}";

    // What follows the last line break is a line that a kill has cut off.
    private string[] Lines => File.Exists(file) ? File.ReadAllText(file).Split('\n')[..^1] : [];

    /// <summary>Runs share a record only if they select the same tests and have the same settings, such as <c>RAFT_SEEDS</c>.</summary>
    public static ProjectRecord Of(string project, Options options, string revision)
    {
        IEnumerable<string> settings = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Where(variable => $"{variable.Key}".StartsWith("RAFT_", StringComparison.Ordinal) && variable.Key is not BuildCache.Variable)
            .Select(variable => $"{variable.Key}={variable.Value}")
            .Order(StringComparer.Ordinal);
        string selection = $"{options.Tiers}-{BuildCache.HashOf([options.Configuration, options.Filter, .. settings])[..12]}";
        return new ProjectRecord(Path.Combine("artifacts", "test-records", selection, $"{project}.txt"), revision);
    }

    /// <summary>Adds to a filter of <c>dotnet test</c>. It names what to leave out, so a name that does not match loses no test.</summary>
    public static string FilterWithout(IEnumerable<RecordedTest> tests, string filter)
    {
        IEnumerable<string> conditions = tests.Select(test => $"DisplayName!={Regex.Replace(test.Name, @"[\\()&|=!~]", @"\$0")}");
        return string.Join('&', conditions.Distinct().Prepend(filter).Where(part => part != ""));
    }

    /// <summary>Whether the project need not start. Other sources may have had fewer tests, so their verdict never counts.</summary>
    public bool HasPassed(ResumeMode mode) =>
        mode != ResumeMode.Off && Lines.LastOrDefault() == PassedVerdict && Tests.All(test => Accepts(mode, test));

    /// <summary>Chooses the recorded results that stand in for their tests.</summary>
    /// <param name="listTests">Gets the names of the tests that the project has now.</param>
    public async Task<RecordedTest[]> TestsToSkipAsync(ResumeMode mode, Func<Task<string[]>> listTests)
    {
        // Long arguments are cut off, and a filter ignores case, so one name can stand for several tests. All of them must have passed.
        ILookup<string, RecordedTest> recorded = Tests
            .Where(test => Accepts(mode, test))
            .ToLookup(test => test.Name, StringComparer.OrdinalIgnoreCase);
        if (recorded.Count == 0)
        {
            return [];
        }

        RecordedTest[][] passed =
        [
            .. from sameName in (await listTests()).GroupBy(name => name, StringComparer.OrdinalIgnoreCase)
               let results = recorded[sameName.Key].ToArray()
               where results.Length == sameName.Count() && results.All(test => test.HasPassed)
               orderby results.Sum(test => test.Seconds) descending
               select results,
        ];
        return HasFailedOutsideOfTests() ? [] : [.. passed.Take(MaxSkippedNames).SelectMany(results => results)];
    }

    /// <summary>Replaces the record in one step, so that a kill loses none of the results that are taken over.</summary>
    public void Begin(RecordedTest[] resumed)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText($"{file}.new", string.Concat(resumed.Select(test => $"{test}\n")));
        File.Move($"{file}.new", file, overwrite: true);
    }

    public void End(bool hasPassed) => File.AppendAllText(file, $"{(hasPassed ? PassedVerdict : FailedVerdict)}\n");

    private bool Accepts(ResumeMode mode, RecordedTest test) =>
        mode == ResumeMode.AnyCommit || (mode == ResumeMode.SameSources && test.Revision == revision);

    /// <summary>The test host has crashed or hung. Any of its tests may be the cause, so none may be skipped.</summary>
    private bool HasFailedOutsideOfTests() =>
        Lines.LastOrDefault() == FailedVerdict && Tests.All(test => test.HasPassed || test.IsSkipped);
}
