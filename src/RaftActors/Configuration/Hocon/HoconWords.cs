using System.Globalization;
using System.Text;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration.Files;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>Keys and texts, with quotes and without.</summary>
internal static class HoconWords
{
    private const string Forbidden = "$\"{}[]:=,#`^?!@*&\\";

    // What word processors and other languages write for quotes. HOCON would take them for a part of the text.
    private const string OtherQuotes = "'\u2018\u2019\u201A\u201C\u201D\u201E\u00AB\u00BB";

    /// <summary>A path as people write it.</summary>
    public static string Join(IEnumerable<string> path) =>
        string.Join('.', path.Select(k => k.Length > 0 && k.All(c => char.IsLetterOrDigit(c) || c is '-' or '_' or '/') ? k : $"\"{k}\""));

    /// <summary>Keys separated by dots, each with quotes or without.</summary>
    public static string[] Path(HoconCursor text)
    {
        List<string> keys = [];
        StringBuilder key = new();
        bool hasKey = false;
        while (true)
        {
            int blank = text.At;
            text.SkipInline();
            bool ends = text.AtEnd || text.AtComment() || (text.Current == '+' && text.Next == '=');
            if (!ends && text.Current == '"')
            {
                Glue(blank);
                key.Append(Quoted(text));
                hasKey = true;
            }
            else if (!ends && text.Current == '.')
            {
                EndKey();
                text.Skip(1);
            }
            else if (!ends && text.Current != '\n' && !Forbidden.Contains(text.Current, StringComparison.Ordinal))
            {
                CheckFirst(text, hasKey);
                Glue(blank);
                key.Append(text.Current);
                text.Skip(1);
                hasKey = true;
            }
            else
            {
                EndKey();
                return [.. keys];
            }
        }

        // Blanks inside of a key belong to it, blanks around it do not.
        void Glue(int blank)
        {
            if (hasKey && text.At > blank)
            {
                key.Append(text.Since(blank));
            }
        }

        void EndKey()
        {
            if (!hasKey)
            {
                bool first = keys.Count == 0 && text.Current != '.';
                throw text.Error(first ? $"expected a key, found {text.Seen()}" : "a key is missing beside this '.'");
            }

            string name = key.ToString();
            if (name.Contains('"', StringComparison.Ordinal))
            {
                throw text.Error("a key cannot have a quote in it: Akka.NET would not find it");
            }

            keys.Add(name);
            key.Clear();
            hasKey = false;
        }
    }

    /// <summary>A word without quotes.</summary>
    public static string Plain(HoconCursor text)
    {
        int start = text.At;
        CheckFirst(text, isInside: false);
        while (!text.AtEnd && !char.IsWhiteSpace(text.Current) && !text.AtComment() && !Forbidden.Contains(text.Current, StringComparison.Ordinal))
        {
            text.Skip(1);
        }

        string word = text.Since(start);
        if (word.Contains(TextFile.NotText, StringComparison.Ordinal))
        {
            throw NotUtf8(text, start);
        }

        if (text.AtComment() && !CommentIsMeant(text))
        {
            throw text.Error($"what follows '{word}' would be a comment; put the whole text in quotes, or a blank before the comment");
        }

        bool ends = text.AtEnd || char.IsWhiteSpace(text.Current) || text.AtComment() || text.Current is ',' or '{' or '}' or '[' or ']' or '"';
        return ends || (text.Current == '$' && text.Next == '{')
            ? word
            : throw text.Error($"{text.Seen()} is not allowed in a text without quotes; write \"...\" around the whole text");
    }

    /// <summary>A text in quotes, or in three of them.</summary>
    public static string Quoted(HoconCursor text)
    {
        int start = text.At;
        string value = text.StartsWith("\"\"\"") ? Long(text) : Short(text);
        return value.Contains(TextFile.NotText, StringComparison.Ordinal) ? throw NotUtf8(text, start) : value;
    }

    private static string Long(HoconCursor text)
    {
        int end = text.Rest[3..].IndexOf("\"\"\"", StringComparison.Ordinal);
        if (end < 0)
        {
            throw text.Error("the text in three quotes that begins here never ends");
        }

        int first = text.At + 3;
        text.Skip(3 + end);

        // Quotes before the last three belong to the text.
        while (text.Rest.Length > 3 && text.Rest[3] == '"')
        {
            text.Skip(1);
        }

        string value = text.Since(first);
        text.Skip(3);
        return value;
    }

    private static string Short(HoconCursor text)
    {
        int start = text.At;
        text.Skip(1);
        StringBuilder value = new();
        while (true)
        {
            int plain = text.Rest.IndexOfAny('"', '\\', '\n');
            if (plain < 0 || text.Rest[plain] == '\n')
            {
                throw text.Source.Error(start, "the text that begins with this quote does not end on its line");
            }

            value.Append(text.Rest[..plain]);
            bool ends = text.Rest[plain] == '"';
            text.Skip(plain + 1);
            if (ends)
            {
                return value.ToString();
            }

            value.Append(Escaped(text));
        }
    }

    private static char Escaped(HoconCursor text)
    {
        char c = text.Current;
        text.Skip(1);
        switch (c)
        {
            case '"' or '\\' or '/':
                return c;
            case 'b':
                return '\b';
            case 'f':
                return '\f';
            case 'n':
                return '\n';
            case 'r':
                return '\r';
            case 't':
                return '\t';
            case 'u' when text.Rest.Length >= 4
                && ushort.TryParse(text.Rest[..4], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort code):
                text.Skip(4);
                return (char)code;
            default:
                throw text.Source.Error(
                    text.At - 2, "this is not a valid escape sequence; write \\\\ for a backslash, or / in a path (allowed: \\\" \\\\ \\/ \\b \\f \\n \\r \\t \\uXXXX)");
        }
    }

    private static void CheckFirst(HoconCursor text, bool isInside)
    {
        if (text.Current is '\0' or TextFile.NotText)
        {
            throw NotUtf8(text, text.At);
        }

        if (!isInside && OtherQuotes.Contains(text.Current, StringComparison.Ordinal))
        {
            throw text.Error($"{text.Seen()} is not a valid quote here; write \" instead");
        }
    }

    // "4250# the port" is a comment, "secret#1" had better be asked about.
    private static bool CommentIsMeant(HoconCursor text)
    {
        ReadOnlySpan<char> comment = text.Rest[(text.Current == '#' ? 1 : 2)..];
        return comment.IsEmpty || char.IsWhiteSpace(comment[0]);
    }

    private static HoconFileException NotUtf8(HoconCursor text, int at) =>
        text.Source.Error(at, "there is a character here that is not UTF-8; save the file as UTF-8");
}
