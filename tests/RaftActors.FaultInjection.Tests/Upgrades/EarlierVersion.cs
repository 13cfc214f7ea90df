using System.Security.Cryptography;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Programs as they were in an earlier version, built once from the history of this repository.</summary>
/// <param name="commit">A full commit ID, because git fetches no abbreviated one.</param>
internal sealed class EarlierVersion(string commit)
{
    // The template's own project takes the packages, which that version did not publish.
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

    /// <summary>The last release before the current formats of typed streams.</summary>
    public static EarlierVersion Release020 { get; } = new("7a8afc2b5c71e11f21d3d3b372a2cddff4cf1f6a");

    public static EarlierVersion Release030 { get; } = new("bfc5b92c6ce6aae447439f146ae5f0c6bf1a217f");

    public static EarlierVersion Release040 { get; } = new("425b50c82d560fc94ebf80149dbb6cc4d1e5046a");

    public static EarlierVersion Release050 { get; } = new("ed5a6fa04f0121abad272b7e5c5a19093001bc39");

    /// <summary>0.6.0, which most users upgrade from. A release changes this line.</summary>
    public static EarlierVersion Latest { get; } = new("1b85474e556ab5bf21d6c236c19de1666a22164f");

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
    /// <returns>Its assembly.</returns>
    public async Task<string> BuildAsync(string example = "examples/KvServer")
    {
        await ExtractAsync();
        return await BuildAsync(example, Path.GetFileName(example));
    }

    /// <summary>Builds one of today's projects against this version's libraries, unless an earlier run has built the same files.</summary>
    /// <returns>Its assembly.</returns>
    public async Task<string> BuildTodaysAsync(string project)
    {
        await ExtractAsync();
        string name = Path.GetFileName(project);
        string folder = Directory.CreateDirectory(Path.Combine(Source, project)).FullName;
        foreach (string file in Directory.GetFiles(Path.Combine(Repository.Root, project)))
        {
            string copy = Path.Combine(folder, Path.GetFileName(file));
            string text = await File.ReadAllTextAsync(file);
            if (!File.Exists(copy) || await File.ReadAllTextAsync(copy) != text)
            {
                File.Delete(BuiltMarkOf(name));
                await File.WriteAllTextAsync(copy, text);
            }
        }

        return await BuildAsync(project, name);
    }

    /// <summary>Builds the template's application, unless an earlier run has.</summary>
    /// <returns>Its RaftApp.dll, and a copy of that file beside today's libraries.</returns>
    public async Task<(string Earlier, string Today)> BuildTemplateAsync()
    {
        await ExtractAsync();
        string project = Directory.CreateDirectory(Path.Combine(Source, "RaftApp")).FullName;
        await File.WriteAllTextAsync(Path.Combine(project, "RaftApp.csproj"), TemplateProject);
        string earlier = await BuildAsync("RaftApp", "RaftApp");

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

    /// <summary>The build names what it has precompiled by the hash of the original, so this replaces only identical libraries.</summary>
    private static void UsePrecompiled(string library)
    {
        string hash = Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(library)));
        if (Path.Combine(Repository.Root, "artifacts", "precompiled", $"{hash}.dll") is var compiled && File.Exists(compiled))
        {
            File.Copy(compiled, library, overwrite: true);
        }
    }

    private string BuiltMarkOf(string name) => Path.Combine(Folder, $"{name}.built");

    private async Task ExtractAsync()
    {
        string extracted = Path.Combine(Folder, "extracted");
        if (File.Exists(extracted))
        {
            return;
        }

        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true); // A run that was interrupted.
        }

        await GitHistory.ExportAsync(Repository.Root, Commit, Source);
        await File.WriteAllTextAsync(extracted, "");
    }

    private async Task<string> BuildAsync(string project, string name)
    {
        string output = Path.Combine(Folder, name);
        string built = BuiltMarkOf(name);
        if (!File.Exists(built))
        {
            string[] build =
            [
                "build", project, "-c", "Release", "-o", output, "-v", "quiet", "-nologo",
                "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false",
            ];
            (await new TestProgram([TestProgram.DotnetHost, .. build]).In(Source).AsBuild().RunAsync()).MustBe(0);
            Array.ForEach(Directory.GetFiles(output, "*.dll"), UsePrecompiled);
            await File.WriteAllTextAsync(built, "");
        }

        return Path.Combine(output, $"{name}.dll");
    }
}
