using System.Globalization;
using System.Text;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// Makes text from users and nodes safe to print: it removes the characters that control a terminal or change the direction of text.
/// </summary>
internal static class TerminalText
{
    private const int Longest = 400;
    private const int LongestReason = 2000;

    /// <summary>Replaces each such character, including line breaks, with U+FFFD.</summary>
    public static string Clean(string text)
    {
        StringBuilder clean = new(text.Length);
        foreach (Rune rune in text.EnumerateRunes())
        {
            clean.Append(IsHarmless(rune) ? rune.ToString() : "\uFFFD");
        }

        return clean.ToString();
    }

    /// <summary>Like <see cref="Clean"/>, and truncates a long text.</summary>
    public static string Short(string text) => Clean(text.Length <= Longest ? text : string.Concat(text.AsSpan(0, Longest), "…"));

    /// <summary>
    /// Like <see cref="Clean"/>, for the reason of a health. Only a huge one is shortened, such as the message of an application's
    /// exception, and in its middle, because a reason ends with its remedy.
    /// </summary>
    public static string Reason(string text) => Clean(
        text.Length <= LongestReason ? text : string.Concat(text.AsSpan(0, Longest), "…", text.AsSpan(text.Length - Longest)));

    /// <summary>Writes such characters and backslashes as JSON escapes, so that stored text is shown without loss.</summary>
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
