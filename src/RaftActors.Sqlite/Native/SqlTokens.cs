using System.Text;

namespace RaftActors.Sqlite.Native;

/// <summary>Splits SQL as SQLite's tokenizer does, as far as the rules and the digest need it. Comments and white space are dropped.</summary>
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
            int length = 1;
            switch (sql)
            {
                case [(byte)'-', (byte)'-', ..]:
                    length = Through(sql, 2, "\n"u8);
                    break;
                case [(byte)'/', (byte)'*', ..]:
                    length = Through(sql, 2, "*/"u8);
                    break;
                case [0xEF, 0xBB, 0xBF, ..]:
                    length = 3;
                    break;
                case [(byte)'\'' or (byte)'"' or (byte)'`' or (byte)'[', ..]:
                    length = Quoted(sql);
                    string inner = Encoding.UTF8.GetString(sql[1..Math.Max(1, length - 1)]);
                    tokens.Add(sql[0] == '\'' ? $"'{inner}" : $"\"{inner.ToUpperInvariant()}");
                    break;
                case [(byte)'@' or (byte)':' or (byte)'$' or (byte)'?', ..]:
                    length = Word(sql);
                    tokens.Add(Encoding.UTF8.GetString(sql[..length]));
                    break;
                case [(byte)';', ..] when tokens.Count == 0:
                    break;
                case [> (byte)' ', ..]:
                    length = IsOfWord(sql[0]) ? Word(sql) : 1;
                    tokens.Add(Encoding.UTF8.GetString(sql[..length]).ToUpperInvariant());
                    break;
            }

            sql = sql[length..];
        }

        return tokens;
    }

    /// <summary>What a token says if it is used as a name or a keyword, in upper case.</summary>
    public static string NameOf(string token) => token is ['\'' or '"', .. string name] ? name.ToUpperInvariant() : token;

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
