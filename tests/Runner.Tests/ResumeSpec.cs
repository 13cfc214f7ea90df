using RaftActors.Runner.Resuming;
using RaftActors.Runner.TestLogger;
using RaftActors.Tests.Shared;

namespace RaftActors.Runner.Tests;

[Trait("Tier", "Quick")]
public sealed class ResumeSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Killed_run_must_resume_without_the_tests_that_have_passed()
    {
        ProjectRecord record = RecordAt("old");
        record.Begin([Passed("a"), Passed("b") with { Outcome = "Failed" }, Passed("row(x)"), Passed("removed")]);
        await File.AppendAllTextAsync(_folder.File("record"), $"{Passed("cut")}");

        Assert.False(record.HasPassed(ResumeMode.SameSources));
        Assert.Equal(["a"], await SkippedAsync(record, ResumeMode.SameSources, "a", "b", "row(x)", "row(X)", "cut", "new"));
        Assert.Empty(await SkippedAsync(record, ResumeMode.Off, "a"));
    }

    [Fact]
    public async Task Test_host_that_failed_after_its_tests_must_repeat_them()
    {
        ProjectRecord record = RecordAt("old");
        record.Begin([Passed("a")]);
        record.End(hasPassed: false);

        Assert.False(record.HasPassed(ResumeMode.SameSources));
        Assert.Empty(await SkippedAsync(record, ResumeMode.SameSources, "a"));
    }

    [Fact]
    public async Task Results_of_another_commit_must_count_only_on_request_and_with_a_warning()
    {
        ProjectRecord old = RecordAt("old"), record = RecordAt("new");
        old.Begin([Passed("a")]);
        old.End(hasPassed: true);
        Assert.True(old.HasPassed(ResumeMode.SameSources));
        Assert.False(record.HasPassed(ResumeMode.AnyCommit));
        Assert.Empty(await SkippedAsync(record, ResumeMode.SameSources, "a"));

        record.Begin(await record.TestsToSkipAsync(ResumeMode.AnyCommit, () => Task.FromResult<string[]>(["a"])));
        record.End(hasPassed: true);

        RevisionReport report = new("new");
        report.Add("Project", record.Tests);
        Assert.Contains("NOT a verdict on new", report.Warning, StringComparison.Ordinal);
        Assert.Equal("1 results of Project are from old", Assert.Single(report.Summary).Trim());
        Assert.True(record.HasPassed(ResumeMode.AnyCommit));
        Assert.False(record.HasPassed(ResumeMode.SameSources));
    }

    [Fact]
    public void Filter_must_escape_the_names() =>
        Assert.Equal(@"(Tier=Quick)&DisplayName!=a\(b: x\|\\\)", ProjectRecord.FilterWithout([Passed(@"a(b: x|\)")], "(Tier=Quick)"));

    [Fact]
    public async Task Every_change_of_the_tree_must_be_another_revision()
    {
        await GitAsync("init", "--quiet");
        await File.WriteAllTextAsync(_folder.File("tracked"), "1");
        await GitAsync("add", ".");
        await GitAsync("-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "-m", "First");
        List<string> revisions = [await Revision.OfTreeAsync(_folder.Path)];
        foreach ((string file, string text) in new[] { ("tracked", "2"), ("tracked", "3"), ("untracked", "1"), ("untracked", "2") })
        {
            await File.WriteAllTextAsync(_folder.File(file), text);
            revisions.Add(await Revision.OfTreeAsync(_folder.Path));
        }

        Assert.Distinct(revisions);
        Assert.All(revisions[1..], revision => Assert.StartsWith($"{revisions[0]}-dirty-", revision, StringComparison.Ordinal));
        Assert.Equal(revisions[^1], await Revision.OfTreeAsync(_folder.Path));
    }

    private static RecordedTest Passed(string name) => new("Passed", 1, "old", name);

    private static async Task<IEnumerable<string>> SkippedAsync(ProjectRecord record, ResumeMode mode, params string[] tests) =>
        (await record.TestsToSkipAsync(mode, () => Task.FromResult(tests))).Select(test => test.Name);

    private ProjectRecord RecordAt(string revision) => new(_folder.File("record"), revision);

    private async Task GitAsync(params string[] arguments) =>
        Assert.Equal(0, (await Command.RunAsync("git", ["-C", _folder.Path, .. arguments])).ExitCode);
}
