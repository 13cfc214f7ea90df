using System.Collections;
using System.Diagnostics;
using System.Formats.Tar;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>KvServer as it was in an earlier version, built once from the history of this repository.</summary>
internal static class EarlierVersion
{
    /// <summary>The version that today's nodes must get along with: a commit or a tag. A release changes this line.</summary>
    public const string Commit = "7a8afc2";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>Builds it, unless an earlier run has.</summary>
    /// <returns>Its KvServer.dll.</returns>
    public static async Task<string> BuildAsync()
    {
        string folder = Path.Combine(Repository.Root, "artifacts", "earlier", Commit);
        string program = Path.Combine(folder, "bin", "KvServer.dll");
        string built = Path.Combine(folder, "built");
        if (File.Exists(built))
        {
            return program;
        }

        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true); // A build that was interrupted.
        }

        string source = Directory.CreateDirectory(Path.Combine(folder, "source")).FullName;
        string archive = Path.Combine(folder, "source.tar");
        await RunAsync("git", Repository.Root, "archive", "--format=tar", "--output", archive, Commit);
        await TarFile.ExtractToDirectoryAsync(archive, source, overwriteFiles: false);
        string[] build =
        [
            "build", "examples/KvServer", "-c", "Release", "-o", Path.GetDirectoryName(program)!, "-v", "quiet", "-nologo",
            "-nodeReuse:false", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false",
        ];
        await RunAsync(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } host ? host : "dotnet", source, build);
        await File.WriteAllTextAsync(built, "");
        return program;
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
