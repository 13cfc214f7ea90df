using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>A row of the manual's table of refused SQL.</summary>
/// <param name="Example">A statement for the table <c>t (a UNIQUE)</c>.</param>
/// <param name="Message">Part of the error's message.</param>
internal sealed record ListedRefusal(string Example, string Message)
{
    public static ListedRefusal[] All { get; } =
    [
        .. File.ReadLines(Path.Combine(Repository.Root, "docs", "reference", "database.md"))
            .SkipWhile(line => line != "## Refused SQL")
            .SkipWhile(line => !line.StartsWith("|-", StringComparison.Ordinal))
            .Skip(1)
            .TakeWhile(line => line.StartsWith('|'))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .Select(cells => new ListedRefusal(cells[2].Trim('`'), cells[3].Trim('`'))),
    ];

    public bool Explains(string answer) =>
        answer.StartsWith("error ", StringComparison.Ordinal) && answer.Contains(Message, StringComparison.Ordinal);
}
