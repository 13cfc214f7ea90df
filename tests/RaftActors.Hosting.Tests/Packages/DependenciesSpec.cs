using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>What our libraries ask of an application's other packages. NuGet takes it from these files when it packs them.</summary>
[Trait("Tier", "Quick")]
public sealed class DependenciesSpec
{
    private static readonly (string Package, string Range)[] Asked =
    [
        .. from project in Directory.GetDirectories(Path.Combine(Repository.Root, "src"), "RaftActors*")
           where Path.GetExtension(project) is not (".Node" or ".Analyzers" or ".Templates")
           let assets = Path.Combine(project, "obj", "project.assets.json")
           where File.Exists(assets)
           from framework in JsonNode.Parse(File.ReadAllText(assets))!["project"]!["frameworks"]!.AsObject()
           from package in framework.Value!["dependencies"]?.AsObject() ?? []
           where package.Value!["suppressParent"] is null
           select (package.Key, $"{package.Value!["version"]}"),
    ];

    [Fact]
    public void Akka_must_stay_within_the_minor_version_whose_frames_we_read()
    {
        string[] ranges = [.. Asked.Where(each => each.Package.StartsWith("Akka", StringComparison.Ordinal)).Select(each => each.Range)];

        Assert.Matches(@"^\[1\.5\.[\d*]+, 1\.6\.0\)$", Assert.Single(ranges.Distinct()));
    }

    [Theory]
    [InlineData("Microsoft.Data.Sqlite.Core", "[10.0.0, )")]
    [InlineData("SQLitePCLRaw.bundle_e_sqlite3", "[2.1.12, )")]
    public void Application_with_EF_Core_10_must_keep_its_major_versions(string package, string lowest)
    {
        string expected = Environment.GetEnvironmentVariable("RAFT_NEWEST_PACKAGES") == "true" ? "[*, )" : lowest;

        Assert.Equal([expected], Asked.Where(each => each.Package == package).Select(each => each.Range).Distinct());
    }
}
