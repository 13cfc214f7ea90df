using System.Collections.Concurrent;
using RaftActors.LifeCycle.Tests;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Runs lives and named tests on the mutated libraries. Its lives share one process, and so do the tests of a project.</summary>
public sealed class MutatedProduct : IAsyncLifetime, IDisposable
{
    private readonly ConcurrentDictionary<string, NamedTestProcess> _tests = new();

    // Guards the process of the lives.
    private readonly SemaphoreSlim _oneLife = new(1);

    private MutatedLibraries _libraries = null!;
    private string? _lifeProgram;
    private LifeProcess? _lives;

    public async Task InitializeAsync() => _libraries = await MutatedLibraries.CompileAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _lives?.Dispose();
        _oneLife.Dispose();
        foreach (NamedTestProcess process in _tests.Values)
        {
            process.Dispose();
        }
    }

    /// <summary>The line that makes the life-cycle program run a plan or seed with these mutants.</summary>
    internal static string RequestFor(string planOrSeed, IEnumerable<string> mutants) => string.Join(" with ", mutants.Prepend(planOrSeed));

    /// <summary>Returns null if the life passes.</summary>
    internal static async Task<LifeFailure?> AskAsync(LifeProcess process, string request)
    {
        LifeReport report = await process.ReportOnLifeOrCrashAsync(request);
        return report.HasPassed ? null : new LifeFailure(report.Text);
    }

    /// <summary>Runs a plan, or the life that a seed draws, with these mutants. Returns null if it passes. Thread-safe.</summary>
    internal async Task<LifeFailure?> LiveAsync(string planOrSeed, params IEnumerable<string> mutants)
    {
        await _oneLife.WaitAsync();
        try
        {
            return await AskAsync(_lives ??= NewLifeProcess(), RequestFor(planOrSeed, mutants));
        }
        finally
        {
            _oneLife.Release();
        }
    }

    /// <summary>For one caller at a time in each project.</summary>
    internal NamedTestProcess TestsOf(string project) =>
        _tests.GetOrAdd(project, name => new NamedTestProcess(_libraries.CopyTestProject(name), name));

    /// <summary>A process with the mutated libraries. The caller disposes it.</summary>
    internal LifeProcess NewLifeProcess()
    {
        const string Project = BuildOutput.LifeCycleProject;
        _lifeProgram ??= Path.Combine(_libraries.CopyTestProject(Project), $"{Project}.dll");
        return new LifeProcess { Program = _lifeProgram };
    }
}
