using System.Text;

namespace RaftActors.Sqlite.Native;

/// <summary>Splits SQL as SQLite does, as far as the rules and the digest need it. Comments and white space are dropped.</summary>
internal static class SqlTokens
{
    /// <summary>
    /// Words are in upper case, and parameters as they are written. A quoted name keeps one leading <c>"</c>, and a string one leading
    /// <c>'</c>, so neither equals a keyword.
    /// </summary>
    public static List<string> Of(ReadOnlySpan<byte> sql, int limit = int.MaxValue)
    {
        List<string> tokens = [];
        while (sql is [not 0, ..] && tokens.Count < limit)
        {
            ReadOnlySpan<byte> token = sql[..LengthOfFirst(sql)];
            sql = sql[token.Length..];
            switch (token)
            {
                case [(byte)'-', (byte)'-', ..] or [(byte)'/', (byte)'*', ..] or [0xEF, 0xBB, 0xBF]:
                    break;
                case [(byte)'\'' or (byte)'"' or (byte)'`' or (byte)'[', ..]:
                    string inner = Encoding.UTF8.GetString(token[1..Math.Max(1, token.Length - 1)]);
                    tokens.Add(token[0] == '\'' ? $"'{inner}" : $"\"{inner.ToUpperInvariant()}");
                    break;
                case [(byte)'@' or (byte)':' or (byte)'$' or (byte)'?', ..]:
                    tokens.Add(Encoding.UTF8.GetString(token));
                    break;
                case [(byte)';'] when tokens.Count == 0:
                    break;
                case [> (byte)' ', ..]:
                    tokens.Add(Encoding.UTF8.GetString(token).ToUpperInvariant());
                    break;
            }
        }

        return tokens;
    }

    /// <summary>The number of bytes of the first statement, with its semicolon and any empty statements before it.</summary>
    public static int LengthOfStatement(ReadOnlySpan<byte> sql)
    {
        int length = 0;
        List<string> start = [];
        while (start is [] && length < sql.Length)
        {
            start = Of(TakeThroughSemicolon(sql, ref length), limit: 4);
        }

        // The statements within a trigger have semicolons too. The last of them is followed by END.
        bool isInTrigger = start.SkipWhile(static token => token == "EXPLAIN").ToArray()
            is ["CREATE", "TRIGGER", ..] or ["CREATE", "TEMP" or "TEMPORARY", "TRIGGER", ..];
        while (isInTrigger && length < sql.Length)
        {
            isInTrigger = Of(TakeThroughSemicolon(sql, ref length), limit: 1) is not ["END"];
        }

        return length;
    }

    /// <summary>What follows the first use of a keyword, which the text must have.</summary>
    public static ReadOnlySpan<byte> After(ReadOnlySpan<byte> sql, ReadOnlySpan<byte> keyword)
    {
        while (!Ascii.EqualsIgnoreCase(sql[..LengthOfFirst(sql)], keyword))
        {
            sql = sql[LengthOfFirst(sql)..];
        }

        return sql[keyword.Length..];
    }

    /// <summary>What a token says if it is used as a name or a keyword, in upper case.</summary>
    public static string NameOf(string token) => token is ['\'' or '"', .. string name] ? name.ToUpperInvariant() : token;

    private static ReadOnlySpan<byte> TakeThroughSemicolon(ReadOnlySpan<byte> sql, scoped ref int position)
    {
        int start = position;
        bool isAtEnd = false;
        while (!isAtEnd && position < sql.Length)
        {
            isAtEnd = sql[position] == ';';

            // SQLite ignores all that follows a zero byte.
            position = sql[position] == 0 ? sql.Length : position + LengthOfFirst(sql[position..]);
        }

        return sql[start..position];
    }

    /// <summary>The length of the first token or comment; 1 for white space.</summary>
    private static int LengthOfFirst(ReadOnlySpan<byte> sql) => sql switch
    {
        [(byte)'-', (byte)'-', ..] => Through(sql, 2, "\n"u8),
        [(byte)'/', (byte)'*', ..] => Through(sql, 2, "*/"u8),
        [0xEF, 0xBB, 0xBF, ..] => 3,
        [(byte)'\'' or (byte)'"' or (byte)'`' or (byte)'[', ..] => Quoted(sql),
        [(byte)'@' or (byte)':' or (byte)'?', ..] => Word(sql),
        _ => IsOfWord(sql[0]) ? Word(sql) : 1,
    };

    private static bool IsOfWord(byte b) => b is >= 0x80 or (byte)'_' or (byte)'$' || char.IsAsciiLetterOrDigit((char)b);

    private static int Word(ReadOnlySpan<byte> sql)
    {
        int length = 1;
        while (length < sql.Length && IsOfWord(sql[length]))
        {
            length++;
        }

        return length;
    }

    private static int Quoted(ReadOnlySpan<byte> sql)
    {
        if (sql[0] == '[')
        {
            return Through(sql, 1, "]"u8);
        }

        // A doubled quote continues the token.
        int length = 0;
        while (length < sql.Length && sql[length] == sql[0])
        {
            length = Through(sql, length + 1, sql[..1]);
        }

        return length;
    }

    private static int Through(ReadOnlySpan<byte> sql, int from, ReadOnlySpan<byte> end) =>
        sql[from..].IndexOf(end) is >= 0 and var at ? from + at + end.Length : sql.Length;
}
