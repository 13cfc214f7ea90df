using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>Whoever looks up a message in the guide for operators finds it there as the programs print it.</summary>
[Trait("Tier", "Quick")]
public sealed partial class OperatorsMessagesSpec
{
    [Fact]
    public void Every_message_that_the_guide_quotes_must_be_one_that_the_programs_print()
    {
        string[] sources =
        [
            .. new[] { "src", "examples" }
                .SelectMany(folder => Directory.GetFiles(Path.Combine(Repository.Root, folder), "*.cs", SearchOption.AllDirectories))
                .Select(file => Joint().Replace(Remark().Replace(File.ReadAllText(file), string.Empty), string.Empty)),
        ];
        string[] messages = [.. Messages(Manual.Text("docs/operations/troubleshooting.md"))];

        Assert.NotEmpty(messages);
        Assert.All(messages, message =>
        {
            IEnumerable<string> parts = Value().Split(message).Select(part => part.Trim()).Where(part => part.Length > 0);
            Regex printed = new(string.Join(".{1,100}?", parts.Select(Regex.Escape)));
            Assert.True(sources.Any(printed.IsMatch), $"The guide quotes '{message}', which nothing prints.");
        });
    }

    // What stands in quotes in the first column of the tables that are about messages.
    private static IEnumerable<string> Messages(string guide) =>
        from Match table in Table().Matches(guide)
        from row in table.Value.Split('\n', StringSplitOptions.RemoveEmptyEntries).Skip(2)
        from Match quote in Quote().Matches(row.Split(" | ")[0])
        select quote.Groups[1].Value;

    [GeneratedRegex(@"^\| (?:You read|Message|Line|`raftactors` ends with) .*\n(?:\|.*\n)+", RegexOptions.Multiline)]
    private static partial Regex Table();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Quote();

    // In the guide: three dots or a word in capitals.
    [GeneratedRegex(@"\.\.\.|\b[A-Z]+\b(?::[A-Z]+\b)?")]
    private static partial Regex Value();

    [GeneratedRegex(@"^\s*//.*$", RegexOptions.Multiline)]
    private static partial Regex Remark();

    // Between two pieces of one text.
    [GeneratedRegex("\"\\s*\\+\\s*\\$?\"")]
    private static partial Regex Joint();
}
