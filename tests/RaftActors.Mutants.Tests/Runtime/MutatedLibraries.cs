using System.Reflection.PortableExecutable;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>The product's libraries with all selected mutants, each behind a switch. They are kept in <c>artifacts/mutants</c>.</summary>
internal sealed class MutatedLibraries
{
    // The paths of the compiled assemblies and their symbols.
    private readonly List<string> _files = [];

    private MutatedLibraries()
    {
    }

    public static string Folder { get; } = Path.Combine(Repository.Root, "artifacts", "mutants");

    public static async Task<MutatedLibraries> CompileAsync()
    {
        string sources = Path.Combine(Folder, "src");
        TemporaryFolder.Delete(sources);
        MutatedLibraries libraries = new();
        foreach (var project in RuntimeMutant.MutateSources(RuntimeMutant.Selected).GroupBy(file => file.Key.Split('/')[0]))
        {
            foreach ((string path, string text) in project)
            {
                await File.WriteAllTextAsync(CreateParent(Path.Combine(sources, path)), text);
            }

            // A library is compiled again only if its ordinary build or its mutants have changed.
            string outputs = Path.Combine(Folder, "obj", project.Key);
            string output = Path.Combine(outputs, HashOf(project.Key, project.Select(file => file.Value)));
            string done = Path.Combine(output, "done");
            if (!File.Exists(done))
            {
                TemporaryFolder.Delete(outputs);
                await CompileAsync(project.Key, Path.Combine(sources, project.Key), output);
                await File.WriteAllTextAsync(done, "");
            }

            libraries._files.AddRange([Path.Combine(output, $"{project.Key}.dll"), Path.Combine(output, $"{project.Key}.pdb")]);
        }

        return libraries;
    }

    /// <summary>Copies the built files of a test project, with the mutated libraries among them. Returns the copy's folder.</summary>
    public string CopyTestProject(string project)
    {
        string original = BuildOutput.OfTests(project);
        string copy = Path.Combine(Folder, "bin", project);
        foreach (string file in Directory.GetFiles(original, "*", SearchOption.AllDirectories).Where(IsCopied))
        {
            // A precompiled library may have inlined the unmutated code of another. Its original is beside it.
            string source = File.Exists($"{file}.il") && IsPrecompiled(file) ? $"{file}.il" : file;
            File.Copy(source, CreateParent(Path.Combine(copy, Path.GetRelativePath(original, file))), overwrite: true);
        }

        foreach (string file in _files.Where(file => File.Exists(Path.Combine(original, Path.GetFileName(file)))))
        {
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)), overwrite: true);
        }

        return copy;

        // The sandbox of the copy keeps its own cache.
        bool IsCopied(string file) =>
            Path.GetExtension(file) != ".il" && !Path.GetRelativePath(original, file).StartsWith("simulated", StringComparison.Ordinal);
    }

    // A later build replaces the precompiled file, and leaves the outdated original beside it.
    private static bool IsPrecompiled(string library)
    {
        using PEReader reader = new(File.OpenRead(library));
        return reader.PEHeaders.CorHeader is { ManagedNativeHeaderDirectory.Size: > 0 };
    }

    private static string HashOf(string project, IEnumerable<string> mutatedTexts) => Convert.ToHexStringLower(
        SHA256.HashData([.. File.ReadAllBytes(BuildOutput.OfLibrary(project)), .. Encoding.UTF8.GetBytes(string.Concat(mutatedTexts))]),
        0,
        8);

    private static string CreateParent(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        return file;
    }

    // These targets write only to the intermediate folder, so no mutant reaches the project's own output.
    private static async Task CompileAsync(string project, string sources, string output)
    {
        TestProgram build = new(
        [
            TestProgram.DotnetHost, "msbuild", Path.Combine(Repository.Root, "src", project), "-v:q",
            "-t:PrepareForBuild,PrepareResources,Compile",
            $"-p:Configuration={BuildOutput.Configuration};BuildProjectReferences=false;ProduceReferenceAssembly=false",
            "-p:RunAnalyzers=false;TreatWarningsAsErrors=false;GenerateDocumentationFile=false;WarningLevel=0",
            $"-p:IntermediateOutputPath={output}/",
            $"-p:MutatedSources={sources}",
            $"-p:CustomAfterMicrosoftCommonTargets={Path.Combine(RuntimeMutant.Folder, "Mutate.targets")}",
        ]);
        (await build.AsBuild().RunAsync()).MustBe(0);
    }
}
