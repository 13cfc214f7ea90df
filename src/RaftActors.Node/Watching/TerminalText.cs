using System.Globalization;
using System.Text;

namespace RaftActors.Node.Watching;

/// <summary>
/// Names and reasons come from users and from nodes. What would steer a terminal, or turn the direction of its text, does not reach it.
/// </summary>
internal static class TerminalText
{
    private const int Longest = 400;

    /// <summary>The text on one line, with a sign in the place of what is not shown as it is.</summary>
    public static string Clean(string text)
    {
        StringBuilder clean = new(text.Length);
        foreach (Rune rune in text.EnumerateRunes())
        {
            clean.Append(IsHarmless(rune) ? rune.ToString() : "\uFFFD");
        }

        return clean.ToString();
    }

    /// <summary>The same, and no longer than a cell of a table can be.</summary>
    public static string Short(string text) => Clean(text.Length <= Longest ? text : string.Concat(text.AsSpan(0, Longest), "…"));

    /// <summary>Stored text on one line, without loss: a backslash, and what is not shown as it is, get the escapes of JSON.</summary>
    public static string Escape(string text)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~') && !text.Contains('\\', StringComparison.Ordinal))
        {
            return text;
        }

        StringBuilder escaped = new(text.Length);
        foreach (Rune rune in text.EnumerateRunes())
        {
            escaped.Append(rune.Value switch
            {
                '\\' => @"\\",
                '\n' => @"\n",
                '\r' => @"\r",
                '\t' => @"\t",
                _ => IsHarmless(rune) ? rune.ToString() : string.Concat(rune.ToString().Select(unit => $@"\u{(int)unit:X4}")),
            });
        }

        return escaped.ToString();
    }

    private static bool IsHarmless(Rune rune) => Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
