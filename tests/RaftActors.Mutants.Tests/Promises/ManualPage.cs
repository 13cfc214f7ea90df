using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Promises;

/// <summary>A page of the manual as a reader sees it: without programs, link targets, emphasis and line breaks.</summary>
/// <param name="Name">The path below <c>docs</c>, with forward slashes.</param>
internal sealed partial record ManualPage(string Name)
{
    private static readonly string Folder = Path.Combine(Repository.Root, "docs");

    public static IEnumerable<ManualPage> Guides =>
        Directory.GetFiles(Path.Combine(Folder, "guides"), "*.md").Select(file => new ManualPage($"guides/{Path.GetFileName(file)}"));

    public string Text => Flatten(Prose);

    public IEnumerable<string> Sentences => SentencesOf(Prose);

    private string Markdown => File.ReadAllText(Path.Combine(Folder, Name)).ReplaceLineEndings("\n");

    private string Prose => Link().Replace(Program().Replace(Markdown, ""), "${text}").Replace("**", "", StringComparison.Ordinal);

    public IEnumerable<string> SentencesUnder(string heading) => SentencesOf(SectionOf(Prose, heading));

    public IEnumerable<string> RowsUnder(string heading) => RowsOf(SectionOf(Prose, heading));

    /// <summary>The cells of each row of the section's table. They keep their markup.</summary>
    public IEnumerable<string[]> CellsUnder(string heading) =>
        RowsOf(SectionOf(Markdown, heading)).Select(row => row.Trim('|').Split('|', StringSplitOptions.TrimEntries));

    // The first two lines of a table are its head.
    private static IEnumerable<string> RowsOf(string section) => section.Split('\n').Where(line => line.StartsWith('|')).Skip(2);

    private static IEnumerable<string> SentencesOf(string prose) =>
        BlockEnd().Split(prose).SelectMany(block => SentenceEnd().Split(Flatten(block))).Where(sentence => sentence.Length > 0);

    private static string Flatten(string text) => string.Join(' ', text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));

    private string SectionOf(string text, string heading) => text.Split($"\n## {heading}\n") is [_, var rest]
        ? rest.Split("\n## ")[0]
        : throw new FormatException($"{Name} has no section '{heading}'.");

    [GeneratedRegex("```.*?```", RegexOptions.Singleline)]
    private static partial Regex Program();

    [GeneratedRegex(@"\[(?<text>[^\]]*)\]\([^)]*\)")]
    private static partial Regex Link();

    // The end of a paragraph, of an item of a list, or of a cell.
    [GeneratedRegex(@"\n\n|\n- |\|")]
    private static partial Regex BlockEnd();

    [GeneratedRegex("(?<=[.?]) (?=[A-Z`\"*])")]
    private static partial Regex SentenceEnd();
}
