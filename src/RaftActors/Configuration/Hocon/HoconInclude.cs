namespace RaftActors.Internal.Configuration.Hocon;

/// <summary><c>include "x"</c>, <c>include file("x")</c> and <c>include required(...)</c>. Whatever is included must be there.</summary>
internal static class HoconInclude
{
    private const string Word = "include";

    /// <summary>The statement; null when a key stands here.</summary>
    public static Statement? TryParse(HoconCursor text)
    {
        if (!text.StartsWith(Word) || !IsStatement(text.Rest[Word.Length..]))
        {
            return null;
        }

        int start = text.At;
        text.Skip(Word.Length);
        text.SkipInline();
        int open = 0;
        while (text.Current != '"')
        {
            int word = text.At;
            while (char.IsAsciiLetter(text.Current))
            {
                text.Skip(1);
            }

            string call = text.Since(word);
            text.SkipInline();
            if (call is not ("file" or "required") || text.Current != '(')
            {
                throw text.Source.Error(
                    word, "expected a file's name in quotes, include \"common.conf\" or include file(\"common.conf\"); nothing else can be included");
            }

            text.Skip(1);
            text.SkipInline();
            open++;
        }

        string name = HoconWords.Quoted(text);
        for (; open > 0; open--)
        {
            text.SkipInline();
            if (text.Current != ')')
            {
                throw text.Error($"expected ')' after the name of the file, found {text.Seen()}");
            }

            text.Skip(1);
        }

        return new Statement { Source = text.Source, At = start, Include = name };
    }

    // A key may begin with the word, or be it.
    private static bool IsStatement(ReadOnlySpan<char> behind)
    {
        ReadOnlySpan<char> rest = behind.TrimStart(" \t");
        return rest is ['"', ..] || (rest.Length < behind.Length && rest is not (['=' or ':' or '{' or '+', ..]));
    }
}
