using RaftActors.LifeCycle.Tests;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>A copy of the life-cycle program in <c>artifacts/mutants</c>. It has all mutants, each behind a switch.</summary>
public sealed class MutatedProgram : IAsyncLifetime, IDisposable
{
    private const string Name = "RaftActors.LifeCycle.Tests";

    private static readonly string Folder = Path.Combine(Repository.Root, "artifacts", "mutants");
    private static readonly string Sources = Path.Combine(Folder, "src");
    private static readonly string Binaries = Path.Combine(Folder, "bin");
    private static readonly DirectoryInfo OwnOutput = new(AppContext.BaseDirectory);

    // Lives repeat exactly, so the mutants that share a seed also share its life without a mutant.
    private readonly Dictionary<string, string> _reports = [];
    private readonly LifeProcess _lives = new() { Program = Path.Combine(Binaries, $"{Name}.dll") };

    private static string Configuration => OwnOutput.Parent!.Name;

    public async Task InitializeAsync()
    {
        TemporaryFolder.Delete(Folder);
        string original = Path.Combine(Repository.Root, "tests", Name, "bin", Configuration, OwnOutput.Name);
        foreach (string file in Directory.GetFiles(original)
            .Concat(Directory.GetFiles(Path.Combine(original, "runtimes"), "*", SearchOption.AllDirectories)))
        {
            File.Copy(file, CreateParent(Path.Combine(Binaries, Path.GetRelativePath(original, file))));
        }

        foreach ((string path, string text) in RuntimeMutant.MutateSources())
        {
            await File.WriteAllTextAsync(CreateParent(Path.Combine(Sources, path)), text);
        }

        foreach (DirectoryInfo project in new DirectoryInfo(Sources).GetDirectories())
        {
            await CompileAsync(project.Name);
        }
    }

    /// <summary>Runs the life that the seed draws, with these mutants. Returns its report if it fails, and otherwise null.</summary>
    public async Task<string?> FailureOfAsync(int seed, params IEnumerable<string> mutants)
    {
        string request = string.Join(" with ", mutants.Prepend($"{seed}"));
        string report = _reports.GetValueOrDefault(request) ?? (_reports[request] = await _lives.ReportOnAsync(request));
        return report.StartsWith("passed", StringComparison.Ordinal) ? null : report;
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _lives.Dispose();

    private static string CreateParent(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        return file;
    }

    // These targets write only to the intermediate folder, so no mutant reaches the project's own output.
    private static async Task CompileAsync(string project)
    {
        string output = Path.Combine(Folder, "obj", project);
        TestProgram build = new(
        [
            TestProgram.DotnetHost, "msbuild", Path.Combine(Repository.Root, "src", project), "-v:q",
            "-t:PrepareForBuild,PrepareResources,Compile",
            $"-p:Configuration={Configuration};BuildProjectReferences=false;ProduceReferenceAssembly=false",
            "-p:RunAnalyzers=false;TreatWarningsAsErrors=false;GenerateDocumentationFile=false",
            $"-p:IntermediateOutputPath={output}/",
            $"-p:MutatedSources={Path.Combine(Sources, project)}",
            $"-p:CustomAfterMicrosoftCommonTargets={Path.Combine(RuntimeMutant.Folder, "Mutate.targets")}",
        ]);
        (await build.AsBuild().RunAsync()).MustBe(0);
        foreach (string file in (string[])[$"{project}.dll", $"{project}.pdb"])
        {
            File.Copy(Path.Combine(output, file), Path.Combine(Binaries, file), overwrite: true);
        }
    }
}
