using RaftActors.LifeCycle.Tests;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Runs lives and named tests on the mutated libraries. All lives share one process, and so do the tests of a project.</summary>
public sealed class MutatedProduct : IAsyncLifetime, IDisposable
{
    private readonly Dictionary<string, NamedTestProcess> _tests = [];

    // Lives repeat exactly, so each is run only once.
    private readonly Dictionary<string, LifeFailure?> _failures = [];

    private MutatedLibraries _libraries = null!;
    private LifeProcess? _lives;

    public async Task InitializeAsync() => _libraries = await MutatedLibraries.CompileAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _lives?.Dispose();
        foreach (NamedTestProcess process in _tests.Values)
        {
            process.Dispose();
        }
    }

    /// <summary>Runs a plan, or the life that a seed draws, with these mutants. Returns null if it passes.</summary>
    internal async Task<LifeFailure?> LiveAsync(string planOrSeed, params IEnumerable<string> mutants)
    {
        string request = string.Join(" with ", mutants.Prepend(planOrSeed));
        if (!_failures.TryGetValue(request, out LifeFailure? failure))
        {
            _failures[request] = failure = await AskAsync(request);
        }

        return failure;
    }

    internal NamedTestProcess TestsOf(string project) =>
        _tests.GetValueOrDefault(project) ?? (_tests[project] = new NamedTestProcess(_libraries.CopyTestProject(project), project));

    private async Task<LifeFailure?> AskAsync(string request)
    {
        const string Project = BuildOutput.LifeCycleProject;
        _lives ??= new LifeProcess { Program = Path.Combine(_libraries.CopyTestProject(Project), $"{Project}.dll") };
        string report = await _lives.ReportOnLifeOrCrashAsync(request);
        return report.StartsWith("passed", StringComparison.Ordinal) ? null : new LifeFailure(report);
    }
}
