using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The runtime's folders are those that docs/internals/architecture.md lists, and depend on each other in that order.</summary>
[Trait("Tier", "Quick")]
public sealed class FolderOrderSpec
{
    private readonly List<string> _order =
    [
        .. Regex.Matches(Manual.Text("docs/internals/architecture.md"), @"^\| \**`([\w/]+)`\** \|", RegexOptions.Multiline)
            .Select(row => row.Groups[1].Value),
    ];

    [Fact]
    public void The_table_must_name_every_folder_once() => Assert.Equal(
        RuntimeSources.FoldersOf(RuntimeSources.Root).SelectMany(folder => new[] { folder, folder.Split('/')[0] }).Distinct().Order(),
        _order.Order());

    [Fact]
    public void The_layers_must_be_in_the_order_of_the_design() => Assert.Equal(
        ["Api", "Operations", "Host", "Member", "Client", "Network", "Diagnostics", "Configuration", "Scheduling"],
        _order.Select(folder => folder.Split('/')[0]).Where((layer, row) => row == 0 || !IsIn(_order[row - 1], layer)));

    [Fact]
    public void A_folder_must_use_only_the_API_and_the_folders_below_it()
    {
        ILookup<string, string> folders = RuntimeSources.Types.ToLookup(type => type.Name, type => type.Folder);
        (string User, string From, string Used, string To)[] uses =
        [
            .. from type in RuntimeSources.Types
               from used in type.Uses
               from folder in folders[used]
               select (type.Name, type.Folder, used, folder),
        ];

        Assert.Contains(uses, use => (use.From, use.To) == ("Member/Node", "Member/Election"));
        string[] upward =
        [
            .. from use in uses
               where !IsIn(use.To, "Api") && _order.IndexOf(use.To) < _order.IndexOf(use.From)
               select $"{use.User.Split('.')[^1]} in {use.From} uses {use.Used.Split('.')[^1]} in {use.To}",
        ];
        Assert.True(upward.Length == 0, string.Join('\n', upward.Distinct()));
    }

    // Every folder may use Api, so an internal type there would escape the order.
    [Fact]
    public void The_API_must_hold_only_public_types() =>
        Assert.Empty(RuntimeSources.Types.Where(type => IsIn(type.Folder, "Api") && !type.IsPublic).Select(type => type.Name));

    [Fact]
    public void A_namespace_must_follow_its_folder_unless_the_file_has_a_type_that_is_public_or_named_in_settings()
    {
        string[] files = Directory.GetFiles(Path.Combine(RuntimeSources.Root, "Configuration"), "*.conf");
        string settings = string.Concat(files.Select(File.ReadAllText));

        Assert.Empty(
            from file in RuntimeSources.Types.GroupBy(type => type.File)
            where !file.Any(type => type.IsPublic || settings.Contains($"\"{type.Name},", StringComparison.Ordinal))
            from type in file
            let space = $"RaftActors.Internal.{Regex.Replace(type.Folder, @"^Member\b", "Members").Replace('/', '.')}"
            where type.Name[..type.Name.LastIndexOf('.')] != space
            select type.Name);
    }

    // The others test our assumptions about Akka.NET and the frozen formats, support the tests, and test the serializer's project.
    [Fact]
    public void The_tests_must_mirror_the_folders() => Assert.Equal(
        [".", "Akka", "Compatibility", "Support", "Values"],
        RuntimeSources.FoldersOf(Path.Combine(Repository.Root, "tests", "RaftActors.Tests")).Except(_order).Order());

    [Fact]
    public void The_manual_must_name_every_folder_of_the_other_projects()
    {
        string[] lines = [.. Directory.GetFiles(Path.Combine(Repository.Root, "docs", "internals")).SelectMany(File.ReadAllLines)];

        Assert.Empty(
            from project in Directory.GetDirectories(Path.Combine(Repository.Root, "src"))
            where Path.GetFileName(project) is not ("RaftActors" or "RaftActors.Templates")
            from folder in RuntimeSources.FoldersOf(project)
            where folder != "." && !lines.Any(line => Regex.IsMatch(line, $@"^\|.*[`\[]{folder.Split('/')[^1]}[`\]]"))
            select Path.Combine(Path.GetFileName(project), folder));
    }

    [Fact]
    public void The_scheduler_must_be_used_only_through_its_interface() => Assert.Empty(
        from file in Directory.GetFiles(RuntimeSources.Root, "*.cs", SearchOption.AllDirectories)
        where Path.GetFileName(Path.GetDirectoryName(file)) != "Scheduling"
        from use in Regex.Matches(File.ReadAllText(file), @"\b((Consensus|UserCode|Worker)Threads|WorkChain\w*|MeasuredWork)\b")
        select $"{Path.GetFileName(file)} uses {use.Value}");

    [Theory]
    [InlineData("Node")]
    [InlineData("Node/Writes")]
    [InlineData("Node/Compaction")]
    [InlineData("Snapshots")]
    public void The_node_and_its_snapshots_must_not_know_timers_keys_or_readers(string folder) => Assert.Empty(
        from file in Directory.GetFiles(Path.Combine(RuntimeSources.Root, "Member", folder), "*.cs")
        from use in Regex.Matches(File.ReadAllText(file), @"\bFeatures\.(Time|Timers|Keys|Readers)\b")
        select $"{Path.GetFileName(file)} uses {use.Value}");

    private static bool IsIn(string folder, string layer) => folder.Split('/')[0] == layer;
}
