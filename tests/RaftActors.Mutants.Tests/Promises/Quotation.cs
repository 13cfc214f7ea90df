namespace RaftActors.Mutants.Tests.Promises;

/// <summary>Words that occur once on a page of the manual, and so identify a sentence or a row.</summary>
internal sealed record Quotation(ManualPage Page, string Words)
{
    /// <param name="link">A link from <c>docs/internals</c> to the page, such as <c>[timers](../guides/timers.md)</c>.</param>
    /// <param name="words">The quoted words.</param>
    public static Quotation Parse(string link, string words) => link.Split("](../") is [_, [.. var name, ')']]
        ? new(new ManualPage(name), words)
        : throw new FormatException($"'{link}' is no link to a page of the manual.");

    public bool IsFrom(ManualPage page, string passage) => page == Page && passage.Contains(Words, StringComparison.Ordinal);

    public override string ToString() => $"{Page.Name}: {Words}";
}
