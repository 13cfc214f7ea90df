using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Deployments;

/// <summary>People copy samples into production.</summary>
[Trait("Tier", "Quick")]
public sealed partial class SafeSamplesSpec
{
    [Fact]
    public void No_sample_that_lists_several_nodes_may_turn_a_safe_default_off()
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
        Assert.Empty(samples.Where(sample => Unsafe().IsMatch(sample.Text)).Select(sample => sample.Path));
    }

    [GeneratedRegex(@"[\\/](bin|obj)[\\/]")]
    private static partial Regex Output();

    [GeneratedRegex("""("Nodes": \{[^}]*"2":)|(\bnodes \{[^}]*\b2 =)|Raft__Nodes__2""")]
    private static partial Regex SeveralNodes();

    [GeneratedRegex("""(WaitForAllFounders|HealEmptyDisks)\W+(value: ")?false|(wait-for-all-founders|heal-empty-disks) = off""")]
    private static partial Regex Unsafe();
}
