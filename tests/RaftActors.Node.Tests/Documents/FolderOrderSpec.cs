using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The runtime's folders depend on each other only in the order that docs/internals/architecture.md lists.</summary>
[Trait("Tier", "Quick")]
public sealed class FolderOrderSpec
{
    private static readonly string Internal = Path.Combine(Repository.Root, "src", "RaftActors", "Internal");

    private readonly List<string> _order = ReadOrder();

    [Fact]
    public void The_table_must_name_every_folder_once() =>
        Assert.Equal(Directory.GetDirectories(Internal).Select(Path.GetFileName).Order(), _order.Order());

    [Fact]
    public void The_page_must_name_every_folder_of_every_project()
    {
        string source = Path.Combine(Repository.Root, "src");
        string[] lines = File.ReadAllLines(Path.Combine(Repository.Root, "docs/internals/architecture.md"));

        Assert.Empty(
            from folder in Directory.GetFiles(source, "*.cs", SearchOption.AllDirectories).Select(Path.GetDirectoryName).Distinct()
            let path = Path.GetRelativePath(source, folder).Split(Path.DirectorySeparatorChar)
            where path is [not "RaftActors.Templates", not ("bin" or "obj"), ..]
                && !lines.Any(line => Regex.IsMatch(line, $@"^\|.*[`\[]{path[^1]}[`\]]"))
            select string.Join('/', path));
    }

    [Fact]
    public void A_folder_must_use_only_the_folders_before_it()
    {
        // A sibling namespace can be named without a using directive, as in "Typed.ObjectCodec".
        Dictionary<string, HashSet<string>> types = typeof(RaftStream).Assembly.GetTypes()
            .Where(type => type.Namespace?.StartsWith("RaftActors.Internal.", StringComparison.Ordinal) == true)
            .GroupBy(type => type.Namespace!.Split('.')[2])
            .ToDictionary(folder => folder.Key, folder => folder.Select(type => type.Name.Split('`')[0]).ToHashSet());

        IEnumerable<string> upward =
            from folder in _order
            from file in Directory.GetFiles(Path.Combine(Internal, folder), "*.cs", SearchOption.AllDirectories)
            let code = File.ReadAllText(file)
            from later in _order.Skip(_order.IndexOf(folder) + 1)
            where Regex.IsMatch(code, $@"\bInternal\.{later}\b")
                || Regex.Matches(code, $@"(?<![\w.]){later}\.(\w+)").Any(use => types[later].Contains(use.Groups[1].Value))
            select $"{folder}/{Path.GetFileName(file)} uses {later}";

        Assert.Empty(upward);
    }

    [Fact]
    public void The_scheduler_must_be_used_only_through_its_interface()
    {
        IEnumerable<string> uses =
            from file in Directory.GetFiles(Path.GetDirectoryName(Internal)!, "*.cs", SearchOption.AllDirectories)
            where Path.GetFileName(Path.GetDirectoryName(file)) != "Dispatch"
            from use in Regex.Matches(File.ReadAllText(file), @"\b((Consensus|UserCode|Worker)Threads|WorkChain\w*|MeasuredWork)\b")
            select $"{Path.GetFileName(file)} uses {use.Value}";

        Assert.Empty(uses);
    }

    [Theory]
    [InlineData("Node")]
    [InlineData("Snapshots")]
    [InlineData("Compaction")]
    public void The_node_and_its_snapshots_must_not_know_timers_keys_or_readers(string folder) => Assert.Empty(
        from file in Directory.GetFiles(Path.Combine(Internal, folder), "*.cs")
        from use in Regex.Matches(File.ReadAllText(file), @"\bFeatures\.(Time|Timers|Keys|Readers)\b")
        select $"{Path.GetFileName(file)} uses {use.Value}");

    private static List<string> ReadOrder()
    {
        string page = File.ReadAllText(Path.Combine(Repository.Root, "docs/internals/architecture.md"));
        string table = page.Split("## Folders of the runtime")[1].Split("## ")[0].Split("| Object |")[0];
        return [.. Regex.Matches(table, @"^\| `(\w+)` \|", RegexOptions.Multiline).Select(row => row.Groups[1].Value)];
    }
}
