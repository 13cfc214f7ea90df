using RaftActors.Sqlite.Tests.EntityFramework;
using RaftActors.Sqlite.Tests.StandIn;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Runtimes;

/// <summary>Runs what was compiled for EF Core 10 on EF Core 11 and its runtime, as an application does with our package.</summary>
[Trait("Tier", "Extended")]
public sealed class NextEfCoreSpec
{
    private static readonly string[] Packages =
    [
        "Microsoft.EntityFrameworkCore", "Microsoft.EntityFrameworkCore.Abstractions", "Microsoft.EntityFrameworkCore.Relational",
        "Microsoft.EntityFrameworkCore.Sqlite.Core", "Microsoft.Data.Sqlite.Core", "Microsoft.Extensions.DependencyModel",
    ];

    private static readonly Type[] Specs =
        [typeof(ApplicationSpec), typeof(CommandEventsSpec), typeof(CallsSpec), typeof(ChoiceOfDatabaseSpec)];

    [Fact]
    public async Task UseRaft_must_work()
    {
        using TemporaryFolder folder = new();
        string host = await NextRuntime.InstallAsync(Directory.CreateDirectory(folder.File("dotnet")).FullName);
        string tests = Directory.CreateDirectory(folder.File("tests")).FullName;
        CopyFiles(AppContext.BaseDirectory, tests);
        await ReplaceAsync(Packages, "11.0.0");
        await ReplaceAsync(["SQLitePCLRaw.core"], "3.0.5");

        ProcessResult works = await RunAsync(
            $"{nameof(InternalApiSpec)}.Package_must_use_|{string.Join('|', Specs.Select(spec => spec.FullName))}");

        works.MustBe(0, $"Passed {typeof(InternalApiSpec).FullName}").MustBe(0, $"Passed {typeof(ApplicationSpec).FullName}");

        Task<ProcessResult> RunAsync(string filter) => new TestProgram(
                TestProgram.DotnetHost, "test", Path.Combine(tests, Path.GetFileName(typeof(InternalApiSpec).Assembly.Location)),
                "--filter", $"({filter})&Tier!=Extended", "--logger", "console;verbosity=normal",
                "--", $"RunConfiguration.DotNetHostPath={host}")
            .In(folder.Path).With("DOTNET_ROLL_FORWARD", "Major").RunAsync();

        async Task ReplaceAsync(string[] packages, string version)
        {
            foreach (string package in await RuntimePacks.DownloadAsync(folder.File(version), packages, version))
            {
                string[] frameworks = ["net11.0", "net10.0", "net8.0"];
                CopyFiles(frameworks.Select(framework => Path.Combine(package, "lib", framework)).First(Directory.Exists), tests);
            }
        }
    }

    private static void CopyFiles(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            FileInfo copy = new(Path.Combine(to, Path.GetRelativePath(from, file)));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName, overwrite: true);
        }
    }
}
