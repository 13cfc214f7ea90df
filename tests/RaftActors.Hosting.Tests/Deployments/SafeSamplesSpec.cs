using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Deployments;

/// <summary>People copy samples into production.</summary>
[Trait("Tier", "Quick")]
public sealed partial class SafeSamplesSpec
{
    [Fact]
    public void Every_sample_that_lists_several_nodes_must_wait_for_all_founders()
    {
        string[] folders = ["config", "docs", "examples", "src/RaftActors.Templates"];
        (string Path, string Text)[] samples =
        [
            .. folders.Select(folder => Path.Combine(Repository.Root, folder))
                .SelectMany(folder => Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
                .Append(Path.Combine(Repository.Root, "README.md"))
                .Where(path => Path.GetExtension(path) is ".md" or ".json" or ".conf" or ".yaml" && !Output().IsMatch(path))
                .Select(path => (Path: path, Text: File.ReadAllText(path))).Where(file => SeveralNodes().IsMatch(file.Text)),
        ];

        Assert.Contains(samples, sample => sample.Path.EndsWith("README.md", StringComparison.Ordinal));
        Assert.Empty(samples.Where(sample => !Waits().IsMatch(sample.Text)).Select(sample => sample.Path));
    }

    [GeneratedRegex(@"[\\/](bin|obj)[\\/]")]
    private static partial Regex Output();

    [GeneratedRegex("""("Nodes": \{[^}]*"2":)|(\bnodes \{[^}]*\b2 =)|Raft__Nodes__2""")]
    private static partial Regex SeveralNodes();

    [GeneratedRegex("""WaitForAllFounders\W+(value: ")?true|wait-for-all-founders = on""")]
    private static partial Regex Waits();
}
