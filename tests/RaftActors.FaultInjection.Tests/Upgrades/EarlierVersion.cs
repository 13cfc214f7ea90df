using System.Runtime.InteropServices;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Builds;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Programs as they were in an earlier version, built from the history of this repository and kept in the cache.</summary>
/// <param name="commit">A full commit ID, because git fetches no abbreviated one.</param>
internal sealed class EarlierVersion(string commit)
{
    // The template's own project takes the packages, and this one the sources.
    private const string TemplateProject = """
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <InvariantGlobalization>false</InvariantGlobalization>
          </PropertyGroup>
          <ItemGroup>
            <Compile Include="../src/RaftActors.Templates/raft-app/RaftApp/*.cs" />
            <ProjectReference Include="../src/RaftActors.Hosting/RaftActors.Hosting.csproj" />
          </ItemGroup>
        </Project>
        """;

    private static readonly string[] BuildOptions =
        ["-c", "Release", "-v", "quiet", "-nologo", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false"];

    private static readonly Lazy<Task<string[]>> Toolchain = new(DescribeToolchainAsync);

    /// <summary>0.7.0, the only release whose nodes run beside today's. A release changes this line.</summary>
    public static EarlierVersion Latest { get; } = new("e00540db021ee6b04b2ba62bf6921b0b466f7656");

    public string Commit => commit;

    private string Folder => Path.Combine(Repository.Root, "artifacts", "earlier", commit[..7]);

    private string Source => Path.Combine(Folder, "source");

    /// <summary>Where the build has put one of today's projects that the tests do not load.</summary>
    public static string OutputOf(string project)
    {
        DirectoryInfo own = new(AppContext.BaseDirectory);
        return Path.Combine(Repository.Root, "src", project, "bin", own.Parent!.Name, own.Name);
    }

    /// <summary>Builds an example, unless an earlier run has.</summary>
    /// <param name="example">The example's folder in that version, which may differ from today's.</param>
    /// <returns>Its assembly.</returns>
    public Task<string> BuildAsync(string example) => BuildAsync(example, files: []);

    /// <summary>Builds one of today's projects against this version's libraries, unless an earlier run has built the same files.</summary>
    /// <returns>Its assembly.</returns>
    public Task<string> BuildTodaysAsync(string project)
    {
        IEnumerable<string> files = Directory.GetFiles(Path.Combine(Repository.Root, project)).Order(StringComparer.Ordinal);
        return BuildAsync(project, [.. files.Select(file => (Path.GetFileName(file), File.ReadAllText(file)))]);
    }

    /// <summary>Builds the template's application, unless an earlier run has.</summary>
    /// <returns>Its RaftApp.dll, and a copy of that file beside today's libraries.</returns>
    public async Task<(string Earlier, string Today)> BuildTemplateAsync()
    {
        string earlier = await BuildAsync("RaftApp", [("RaftApp.csproj", TemplateProject)]);

        string today = Directory.CreateDirectory(Path.Combine(Folder, "RaftApp-today")).FullName;
        string libraries = OutputOf("RaftActors.Hosting");
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(earlier)!).Concat(Directory.GetFiles(libraries, "*.dll")))
        {
            File.Copy(file, Path.Combine(today, Path.GetFileName(file)), overwrite: true);
        }

        Array.ForEach(Directory.GetFiles(today, "*.dll"), UsePrecompiled);

        // .NET loads only the assemblies that this file lists. A package update would add the new ones to it.
        File.Delete(Path.Combine(today, "RaftApp.deps.json"));
        return (earlier, Path.Combine(today, "RaftApp.dll"));
    }

    /// <summary>The runner names what it has precompiled by the hash of the original, so this replaces only identical libraries.</summary>
    private static void UsePrecompiled(string library)
    {
        string hash = BuildCache.HashOfFile(library);
        if (Path.Combine(Repository.Root, "artifacts", "precompiled", $"{hash}.dll") is var compiled && File.Exists(compiled))
        {
            File.Copy(compiled, library, overwrite: true);
        }
    }

    /// <summary>What a build depends on beside its sources.</summary>
    private static async Task<string[]> DescribeToolchainAsync()
    {
        ProcessResult sdk = await new TestProgram(TestProgram.DotnetHost, "--version").In(Repository.Root).RunAsync();

        // Floating versions may resolve to other packages tomorrow.
        bool hasNewestPackages = Environment.GetEnvironmentVariable("RAFT_NEWEST_PACKAGES") is { Length: > 0 };
        string packages = hasNewestPackages ? $"newest of {DateTime.UtcNow:yyyy-MM-dd}" : "lowest";
        return [sdk.MustBe(0).Output.Trim(), RuntimeInformation.FrameworkDescription, RuntimeInformation.RuntimeIdentifier, packages];
    }

    private async Task ExtractAsync()
    {
        string extracted = Path.Combine(Folder, "extracted");
        if (File.Exists(extracted))
        {
            return;
        }

        Folders.Delete(Source); // A run that was interrupted.
        await GitHistory.ExportAsync(Repository.Root, Commit, Source);
        await File.WriteAllTextAsync(extracted, "");
    }

    /// <param name="files">The project's files, if they are not those of the commit.</param>
    private async Task<string> BuildAsync(string project, (string Name, string Text)[] files)
    {
        string name = Path.GetFileName(project);
        string[] inputs = [commit, project, .. files.Select(file => $"{file}"), .. BuildOptions, .. await Toolchain.Value];
        string entry = await BuildCache.OfUser.GetAsync($"{name}-{commit[..7]}", inputs, folder => CompileAsync(project, files, folder));

        string output = Path.Combine(Folder, name);
        Folders.Mirror(entry, output);
        Array.ForEach(Directory.GetFiles(output, "*.dll"), UsePrecompiled);
        return Path.Combine(output, $"{name}.dll");
    }

    /// <summary>The programs of a version share one copy of its sources, so its libraries are compiled once.</summary>
    private async Task CompileAsync(string project, (string Name, string Text)[] files, string output)
    {
        await ExtractAsync();
        string folder = Path.Combine(Source, project);
        if (files.Length > 0)
        {
            Folders.Delete(folder);
            Directory.CreateDirectory(folder);
            await Task.WhenAll(files.Select(file => File.WriteAllTextAsync(Path.Combine(folder, file.Name), file.Text)));
        }

        TestProgram build = new([TestProgram.DotnetHost, "build", project, "-o", output, .. BuildOptions]);
        (await build.In(Source).AsBuild().RunAsync()).MustBe(0);
    }
}
