using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>A <see cref="NamedTestHost"/> in the copy of a test project. It is started at the first request.</summary>
internal sealed class NamedTestProcess(string folder, string project) : IDisposable
{
    private TestProcess? _process;

    /// <summary>Returns <see cref="NamedTestHost.Passed"/>, <see cref="NamedTestHost.Failed"/> and why, or why nothing has run.</summary>
    public async Task<string> RunAsync(string test, params IEnumerable<string> mutants)
    {
        try
        {
            TestProcess process = _process ??= Start();
            string line = await process.AskAsync(string.Join(' ', mutants.Prepend(test)));
            while (!line.Contains(NamedTestHost.Marker, StringComparison.Ordinal))
            {
                line = await process.ReadLineAsync();
            }

            return line.Split(NamedTestHost.Marker, 2)[1];
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Ends the process. The next request starts another.</summary>
    public void Dispose()
    {
        _process?.Dispose();
        _process = null;
    }

    private TestProcess Start()
    {
        // .NET looks for the project's dependencies beside the program.
        string original = typeof(NamedTestHost).Assembly.Location;
        string host = Path.Combine(folder, Path.GetFileName(original));
        File.Copy(original, host, overwrite: true);
        TestProgram program = new(
            TestProgram.DotnetHost, "exec", "--runtimeconfig", $"{project}.runtimeconfig.json", "--depsfile", $"{project}.deps.json", host,
            project);

        // A test that keeps a seed of its own must not get the seed of this run.
        return program.AsTestHost().In(folder).With(TestSeed.Variable, null).Start();
    }
}
