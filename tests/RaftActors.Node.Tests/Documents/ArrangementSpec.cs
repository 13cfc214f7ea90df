using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>Readers find their pages: from the index, from other pages, and from what a release has printed.</summary>
[Trait("Tier", "Quick")]
public sealed partial class ArrangementSpec
{
    private const string Index = "docs/README.md";

    private static IEnumerable<string> Pages =>
        Manual.Files.Where(file => file.StartsWith("docs/", StringComparison.Ordinal) && file != Index);

    [Fact]
    public void Every_link_must_lead_to_a_page_and_its_heading()
    {
        foreach (string file in Manual.Files)
        {
            Assert.All(Targets(file, Manual.Text(file)), target => Assert.True(Exists(target), $"{file} links {target}, which is missing"));
        }
    }

    [Fact]
    public void Index_must_list_every_page() => Assert.Empty(Pages.Except(Targets(Index, Manual.Text(Index))));

    // The analyzer's warnings link to it, also those of packages that users have installed.
    [Fact]
    public void Page_of_the_warnings_must_stay() => Assert.True(Exists("docs/DETERMINISM.md#raft001"));

    [Fact]
    public void Pages_that_the_product_names_must_exist()
    {
        string[] named =
        [
            .. from folder in (string[])["src", "config", "examples"]
               from file in Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*", SearchOption.AllDirectories)
               where Source().IsMatch(file)
               from Match page in PageName().Matches(File.ReadAllText(file))
               select page.Value,
        ];

        Assert.NotEmpty(named);
        Assert.Empty(named.Except(Pages));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Reading_before_production_must_take_under_an_hour(int column)
    {
        const int WordsAMinute = 160;
        string section = Manual.Text(Index).Split("## Before production")[1].Split("\n## ")[0];
        IEnumerable<string> cells = section.Split('\n').Where(line => line.StartsWith('|')).Select(row => row.Split('|')[column + 1]);
        string[] path = ["README.md", .. cells.SelectMany(cell => Targets(Index, cell))];
        int words = path.Sum(page => Manual.Text(page).Split([' ', '\n', '|'], StringSplitOptions.RemoveEmptyEntries).Length);

        Assert.Contains("docs/getting-started/guarantees.md", path);
        Assert.InRange(words / WordsAMinute, 1, 59);
    }

    [Fact]
    public void Pages_for_users_must_have_at_most_75000_words()
    {
        IEnumerable<string> pages = Manual.Files.Where(file => file.StartsWith("docs/", StringComparison.Ordinal)
            && !file.StartsWith("docs/internals/", StringComparison.Ordinal));

        Assert.InRange(pages.Sum(page => Manual.Text(page).Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Length), 1, 75_000);
    }

    [Fact]
    public void Release_numbers_must_stand_only_on_the_pages_about_upgrades_and_formats() => Assert.Equal(
        ["docs/internals/formats.md", "docs/operations/upgrading.md"],
        Pages.Append("README.md").Where(page => Release().IsMatch(Manual.Text(page))));

    [Fact]
    public void Index_of_the_examples_must_name_each()
    {
        string index = Manual.Text("examples/README.md");
        string root = Path.Combine(Repository.Root, "examples");
        string[] ways = ["EfCore", "PersistentActors", "Runtime", "StateMachines"];
        string[] examples =
        [
            "Bank",
            .. from way in ways
               from example in Directory.GetDirectories(Path.Combine(root, way)).Select(Path.GetFileName)
               where example != "data" // Written by examples that were run here.
               select $"{way}/{example}",
        ];

        Assert.Equal(["Bank", "Shared"], Directory.GetDirectories(root).Select(Path.GetFileName).Except([.. ways, "data"]).Order());
        Assert.All(examples, example => Assert.Contains($"]({example})", index, StringComparison.Ordinal));
    }

    /// <summary>Where the links in a part of a file lead, from the root of the repository.</summary>
    private static IEnumerable<string> Targets(string file, string text) =>
        from Match link in Link().Matches(text)
        let path = link.Groups["path"].Value is "" ? file : Path.Combine(Path.GetDirectoryName(file)!, link.Groups["path"].Value)
        select Path.GetRelativePath(Repository.Root, Path.Combine(Repository.Root, path)).Replace('\\', '/') + link.Groups["heading"].Value;

    private static bool Exists(string target) => target.Split('#') is var parts && Path.Exists(Path.Combine(Repository.Root, parts[0]))
        && (parts.Length == 1 || Anchors(parts[0]).Contains(parts[1]));

    private static IEnumerable<string> Anchors(string file) =>
        Manual.Text(file).Split('\n').Where(line => line.StartsWith('#'))
            .Select(line => NoAnchor().Replace(line.TrimStart('#').Trim().ToLowerInvariant(), string.Empty).Replace(' ', '-'));

    [GeneratedRegex(@"\]\((?!https?:)(?<path>[^)\s#]*)(?<heading>#[^)\s]+)?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex NoAnchor();

    [GeneratedRegex(@"(?<![\\/](bin|obj)[\\/].*)\.(cs|conf|csproj|targets|ya?ml)$")]
    private static partial Regex Source();

    [GeneratedRegex(@"docs/[\w/-]+\.md")]
    private static partial Regex PageName();

    [GeneratedRegex(@"(?<![\d.])0\.[1-9]\.0\b")]
    private static partial Regex Release();
}
