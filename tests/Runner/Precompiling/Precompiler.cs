using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner.Precompiling;

/// <summary>Replaces the libraries in the programs' <c>bin</c> folders with ReadyToRun code. The next build undoes that.</summary>
/// <remarks>The full tier starts hundreds of processes, and each would JIT-compile the same libraries.</remarks>
internal static partial class Precompiler
{
    /// <summary>Its folder must stay as it is for the simulation, but its programs simulate nothing. They run from a copy.</summary>
    private const string ProjectWithCopy = "RaftActors.Hosting.Tests";

    private static readonly string[] Roots = ["src", "tests", "examples"];

    /// <summary>This run's files, named by the hash of their originals. EarlierVersion takes those that it has in common.</summary>
    private static readonly string Folder = Path.GetFullPath("artifacts/precompiled");

    public static async Task RunAsync(string configuration, TestProject[] projects)
    {
        Stopwatch clock = Stopwatch.StartNew();
        Folders.Delete(Folder);
        if (await ReadyToRunCompiler.RestoreAsync(Folder, BuildCache.OfUser) is not { } compiler)
        {
            Console.WriteLine("The ReadyToRun compiler could not be restored. All tests run without it, but take longer.");
            return;
        }

        IGrouping<string, Library>[] libraries =
        [
            .. ProgramFolders(configuration).Concat(projects.Where(project => project.Name == ProjectWithCopy).Select(CopyPrograms))
                .SelectMany(bin => Directory.GetFiles(bin, "*.dll"))
                .Where(file => Wanted().IsMatch(Path.GetFileName(file)))
                .Select(Library.Restore)
                .GroupBy(library => library.Hash)
                .OrderByDescending(copies => new FileInfo(copies.First().Location).Length),
        ];
        Console.WriteLine($"--- Precompiling {libraries.Length} libraries");
        await Parallel.ForEachAsync(libraries, new ParallelOptions { MaxDegreeOfParallelism = 2 }, async (copies, _) =>
            File.Copy(await compiler.CompileAsync(copies.First()), PrecompiledFile(copies.Key)));

        // Only now, because the libraries are each other's references.
        foreach (Library library in libraries.SelectMany(copies => copies))
        {
            library.ReplaceWith(PrecompiledFile(library.Hash));
        }

        BuildCache.OfUser.Prune();
        Console.WriteLine($"--- {libraries.Length - compiler.Compiled} of them were in the cache; {clock.Elapsed.TotalSeconds:F0} s");
    }

    // Not every library: the compiler does not finish LanguageExt.Core, and what few processes load costs less in the JIT.
    [GeneratedRegex(@"^(RaftActors|KvServer|Akka|DotNetty|Google\.Protobuf|Newtonsoft|linq2db|Microsoft\.Data\.Sqlite|Spectre"
        + @"|Microsoft\.EntityFrameworkCore|SQLitePCLRaw|System\.(CommandLine|Configuration))"
        + @"(?!.*(Tests|Bench|Analyzers|Dcf|Design|DistributedData|Sharding|TCK))")]
    private static partial Regex Wanted();

    private static string PrecompiledFile(string hash) => Path.Combine(Folder, $"{hash}.dll");

    // The simulation loads a second copy of each library, for which .NET would use the precompiled generics of the first.
    private static IEnumerable<string> ProgramFolders(string configuration) =>
        from project in Roots.SelectMany(root => Directory.GetFiles(root, "*.csproj", SearchOption.AllDirectories))
        let bin = Path.Combine(Path.GetDirectoryName(project)!, "bin", configuration, "net10.0")
        where Directory.Exists(bin) && Directory.EnumerateFiles(bin, "*.runtimeconfig.json").Any()
        where !File.Exists(Path.Combine(bin, "RaftActors.Determinism.dll"))
        orderby bin
        select bin;

    private static string CopyPrograms(TestProject project)
    {
        string bin = Path.GetDirectoryName(project.Assembly)!;
        project.PrecompiledPrograms = $"{bin}-precompiled";
        Folders.Mirror(bin, project.PrecompiledPrograms);
        return project.PrecompiledPrograms;
    }
}
