using System.Collections;
using System.Diagnostics;
using System.Formats.Tar;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Programs as they were in an earlier version, built once from the history of this repository.</summary>
internal static class EarlierVersion
{
    /// <summary>The version that today's nodes must get along with: a commit or a tag. A release changes this line.</summary>
    public const string Commit = "7a8afc2";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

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

    private static readonly string Folder = Path.Combine(Repository.Root, "artifacts", "earlier", Commit);
    private static readonly string Source = Path.Combine(Folder, "source");

    /// <summary>Builds KvServer, unless an earlier run has.</summary>
    /// <returns>Its KvServer.dll.</returns>
    public static async Task<string> BuildAsync()
    {
        await ExtractAsync();
        return await BuildAsync("examples/KvServer", "KvServer");
    }

    /// <summary>Builds the template's application, unless an earlier run has.</summary>
    /// <returns>Its RaftApp.dll, and a copy of that file beside today's libraries.</returns>
    public static async Task<(string Earlier, string Today)> BuildTemplateAsync()
    {
        await ExtractAsync();
        string project = Directory.CreateDirectory(Path.Combine(Source, "RaftApp")).FullName;
        await File.WriteAllTextAsync(Path.Combine(project, "RaftApp.csproj"), TemplateProject);
        string earlier = await BuildAsync("RaftApp", "RaftApp");

        string today = Directory.CreateDirectory(Path.Combine(Folder, "RaftApp-today")).FullName;
        DirectoryInfo own = new(AppContext.BaseDirectory);
        string libraries = Path.Combine(Repository.Root, "src", "RaftActors.Hosting", "bin", own.Parent!.Name, own.Name);
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(earlier)!).Concat(Directory.GetFiles(libraries, "*.dll")))
        {
            File.Copy(file, Path.Combine(today, Path.GetFileName(file)), overwrite: true);
        }

        return (earlier, Path.Combine(today, "RaftApp.dll"));
    }

    private static async Task ExtractAsync()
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

        Directory.CreateDirectory(Source);
        string archive = Path.Combine(Folder, "source.tar");
        await RunAsync("git", Repository.Root, "archive", "--format=tar", "--output", archive, Commit);
        await TarFile.ExtractToDirectoryAsync(archive, Source, overwriteFiles: false);
        await File.WriteAllTextAsync(extracted, "");
    }

    private static async Task<string> BuildAsync(string project, string name)
    {
        string output = Path.Combine(Folder, name);
        string built = Path.Combine(Folder, $"{name}.built");
        if (!File.Exists(built))
        {
            string[] build =
            [
                "build", project, "-c", "Release", "-o", output, "-v", "quiet", "-nologo",
                "-nodeReuse:false", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false",
            ];
            await RunAsync(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } host ? host : "dotnet", Source, build);
            await File.WriteAllTextAsync(built, "");
        }

        return Path.Combine(output, $"{name}.dll");
    }

    private static async Task RunAsync(string program, string folder, params string[] arguments)
    {
        ProcessStartInfo info = new(program, arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // The test host tells its children which MSBuild it came from; a build of its own finds that out by itself.
        foreach (string name in Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(e => (string)e.Key))
        {
            if (name.StartsWith("MSBUILD", StringComparison.OrdinalIgnoreCase))
            {
                info.Environment.Remove(name);
            }
        }

        using Process process = Process.Start(info)!;
        using CancellationTokenSource patience = new(Patience);
        try
        {
            Task<string> output = process.StandardOutput.ReadToEndAsync(patience.Token);
            Task<string> errors = process.StandardError.ReadToEndAsync(patience.Token);
            await process.WaitForExitAsync(patience.Token);
            Assert.True(
                process.ExitCode == 0,
                $"'{program} {string.Join(' ', arguments)}' failed. Version {Commit} is built from this repository's history: "
                + "a clone without it gets it with 'git fetch --unshallow'.\n"
                + await errors + await output);
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }
}
