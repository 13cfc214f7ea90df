using System.Text.RegularExpressions;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The tables for users of other systems name only tests, API and settings that exist.</summary>
[Trait("Tier", "Quick")]
public sealed partial class ComingFromSpec
{
    private const string Page = "docs/reference/coming-from.md";

    /// <summary>The rows of all tables. Every table of the page has the columns "theirs", "here" and "test".</summary>
    private static string[][] Rows =>
    [
        .. from line in Manual.Text(Page).Split('\n')
           where line.StartsWith("| ", StringComparison.Ordinal) && !line.EndsWith("| Test |", StringComparison.Ordinal)
           select line.Trim('|').Split('|', StringSplitOptions.TrimEntries),
    ];

    [Fact]
    public void Every_row_must_link_a_test_class_that_exists()
    {
        Assert.NotEmpty(Rows);
        Assert.All(Rows, row =>
        {
            Assert.Equal(3, row.Length);
            MatchCollection links = Link().Matches(row[2]);
            Assert.NotEmpty(links);
            Assert.All(links, link =>
            {
                string source = Manual.Text(Path.Combine(Path.GetDirectoryName(Page)!, link.Groups["path"].Value));
                Assert.Matches($@"public sealed (partial )?class {link.Groups["class"].Value}\b", source);
            });
        });
    }

    [Fact]
    public void Every_name_in_the_column_here_must_be_public_API_or_a_setting()
    {
        string[] names = [.. Rows.SelectMany(row => Code().Matches(row[1])).Select(code => code.Groups[1].Value)];
        string[] api = [.. PublicApi()];
        string[] settings = [.. Settings()];

        Assert.NotEmpty(names);
        Assert.All(names, name =>
        {
            // DocumentsSpec checks the commands of the tool.
            bool isCommand = name.StartsWith("raftactors ", StringComparison.Ordinal);
            string[] known = char.IsUpper(name[0]) ? api : settings;
            Assert.True(isCommand || known.Any(full => full.EndsWith($".{name}", StringComparison.Ordinal)), $"{name} does not exist");
        });
    }

    /// <summary>The full names of the public types and members, from the lists that the build keeps complete.</summary>
    private static IEnumerable<string> PublicApi() =>
        from project in Directory.GetDirectories(Path.Combine(Repository.Root, "src"))
        from file in Directory.GetFiles(project, "PublicAPI.*.txt")
        from Match declaration in Declaration().Matches(File.ReadAllText(file))
        select Accessor().Replace(declaration.Groups["name"].Value, string.Empty);

    /// <summary>The full paths of the settings in every reference.conf.</summary>
    private static IEnumerable<string> Settings() =>
        from file in Directory.GetFiles(Path.Combine(Repository.Root, "src"), "reference.conf", SearchOption.AllDirectories)
        from path in Paths(ConfigurationFactory.ParseString(File.ReadAllText(file)))
        select path;

    private static IEnumerable<string> Paths(Config section) => section.AsEnumerable().SelectMany(setting =>
        setting.Value.IsObject() ? Paths(setting.Value.ToConfig()).Select(path => $"{setting.Key}.{path}") : [setting.Key]);

    [GeneratedRegex(@"\[(?<class>\w+)\]\((?<path>[^)]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Code();

    [GeneratedRegex(@"^(~?[a-z]+ )*(?<name>RaftActors[\w.]+)", RegexOptions.Multiline)]
    private static partial Regex Declaration();

    [GeneratedRegex(@"\.(get|set|init)$")]
    private static partial Regex Accessor();
}
