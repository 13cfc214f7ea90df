using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>The packages, made once, and a folder outside of the repository that can install them.</summary>
public sealed class PackagesFixture : IAsyncLifetime
{
    private readonly string _suffix = $"test{Environment.ProcessId}";
    private readonly TemporaryFolder _folder = new();

    /// <summary>Where <c>./build.sh pack</c> puts them.</summary>
    public static string Packages { get; } = Path.Combine(Repository.Root, "artifacts", "packages");

    public string Version { get; private set; } = "";

    public string Folder => _folder.Path;

    public async Task InitializeAsync()
    {
        string configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        await RunAsync(Repository.Root, "./build.sh", "pack", "--no-build", $"--configuration={configuration}", $"--suffix={_suffix}");
        string hosting = Assert.Single(Directory.GetFiles(Packages, $"RaftActors.Hosting.*-{_suffix}.nupkg"));
        Version = Path.GetFileNameWithoutExtension(hosting)["RaftActors.Hosting.".Length..];

        // What the repository uses too is there already; what is under test leaves nothing in the user's own folder.
        string known = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        await File.WriteAllTextAsync(Path.Combine(Folder, "nuget.config"), $"""
            <configuration>
              <packageSources><add key="made-here" value="{Packages}" /></packageSources>
              <fallbackPackageFolders><add key="known" value="{known}" /></fallbackPackageFolders>
              <config><add key="globalPackagesFolder" value="{Path.Combine(Folder, "packages")}" /></config>
            </configuration>
            """);
    }

    public Task DisposeAsync()
    {
        _folder.Dispose();
        foreach (string package in Directory.GetFiles(Packages, $"*-{_suffix}.*"))
        {
            File.Delete(package);
        }

        return Task.CompletedTask;
    }

    /// <summary>Installs the templates for this call alone, and runs <c>dotnet new</c> in a folder.</summary>
    public async Task RunTemplateAsync(string folder, string template, params string[] options)
    {
        string[] hive = ["--debug:custom-hive", Path.Combine(Folder, "templates", Path.GetRandomFileName())];
        await RunAsync(folder, "dotnet", ["new", "install", Path.Combine(Packages, $"RaftActors.Templates.{Version}.nupkg"), .. hive]);
        await RunAsync(folder, "dotnet", ["new", template, .. options, .. hive]);
    }

    /// <summary>Runs a command that must succeed, and gives what it printed.</summary>
    public async Task<string> RunAsync(string folder, string program, params string[] arguments)
    {
        // Through a file: servers that compilers leave running would hold a pipe open.
        string log = Path.Combine(Folder, "output.txt");
        TestProgram build = new(["bash", "-c", "log=$1; shift; exec \"$@\" > \"$log\" 2>&1", "bash", log, program, .. arguments]);

        // Analyzers have looked at this code already, and take half of the time.
        ProcessResult result = await build.In(folder).AsBuild().With("RunAnalyzers", "false").RunAsync();
        return (result with { Output = await File.ReadAllTextAsync(log) }).MustBe(0).Output;
    }
}
