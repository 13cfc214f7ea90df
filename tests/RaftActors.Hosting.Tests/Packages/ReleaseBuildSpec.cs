using System.Diagnostics;
using System.IO.Compression;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary><c>./build.sh pack</c> with its own build, which <see cref="PackagesSpec"/> leaves out.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class ReleaseBuildSpec : IDisposable
{
    private readonly string _suffix = $"release{Environment.ProcessId}";

    public void Dispose() => Array.ForEach(Packages("*"), File.Delete);

    [Fact]
    public async Task Packed_assembly_must_name_its_commit()
    {
        TestProgram pack = new TestProgram("bash", "build.sh", "pack", $"--suffix={_suffix}").In(Repository.Root).AsBuild();
        (await pack.With("RunAnalyzers", "false").RunAsync()).MustBe(0);
        ProcessResult head = await new TestProgram("git", "rev-parse", "HEAD").In(Repository.Root).RunAsync();

        using TemporaryFolder folder = new();
        string package = Assert.Single(Packages("RaftActors.Hosting.*"), file => Path.GetExtension(file) == ".nupkg");
        await ZipFile.ExtractToDirectoryAsync(package, folder.Path);
        string? version = FileVersionInfo.GetVersionInfo(folder.File("lib/net10.0/RaftActors.Hosting.dll")).ProductVersion;
        Assert.EndsWith($"-{_suffix}+{head.MustBe(0).Output.Trim()}", version, StringComparison.Ordinal);
    }

    private string[] Packages(string name) =>
        Directory.GetFiles(Directory.CreateDirectory(PackagesFixture.Packages).FullName, $"{name}-{_suffix}.*");
}
