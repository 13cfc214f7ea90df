using System.Text;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>
/// Splits a command's SQL text into <see cref="TextPart"/>s: the SQL that SQLite runs, and the pragmas, VACUUMs and transaction statements
/// that the replicated connection carries out itself.
/// </summary>
internal static class TextParser
{
    /// <summary>
    /// How many tokens at the start of a statement are read to classify it. That is enough for <c>CREATE TABLE IF NOT EXISTS temp.name</c>.
    /// </summary>
    private const int LeadingTokens = 7;

    /// <summary>
    /// Splits an SQL text into its parts, in order. Consecutive statements that SQLite runs are joined into one part, except those that
    /// read a pragma's table. A text that is one query or DML statement, the usual case, is not scanned further.
    /// </summary>
    /// <exception cref="SqliteException">A pragma, VACUUM or transaction statement is malformed.</exception>
    public static List<TextPart> Parse(string sql)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(sql);
        bool isOneStatement = !sql.AsSpan().TrimEnd("; \t\r\n").Contains(';');
        if (isOneStatement && SqlTokens.Of(bytes, limit: 1) is ["SELECT" or "INSERT" or "UPDATE" or "DELETE" or "WITH"] first)
        {
            return [SqlText.Of(sql, first)];
        }

        List<TextPart> parts = [];
        List<SqlText> run = [];
        for (ReadOnlySpan<byte> rest = bytes; !rest.IsEmpty;)
        {
            ReadOnlySpan<byte> statement = rest[..SqlTokens.LengthOfStatement(rest)];
            rest = rest[statement.Length..];
            switch (ParseStatement(statement))
            {
                case SqlText { PragmaTables: [] } text:
                    run.Add(text);
                    break;
                case { } other:
                    FlushRun(run, parts);
                    parts.Add(other);
                    break;
            }
        }

        FlushRun(run, parts);
        return parts;
    }

    /// <summary>
    /// Joins the consecutive statements collected in <paramref name="run"/>, if any, into one part, adds that to the parts, and empties the
    /// run.
    /// </summary>
    private static void FlushRun(List<SqlText> run, List<TextPart> parts)
    {
        if (run is not [])
        {
            parts.Add(SqlText.Join(run));
            run.Clear();
        }
    }

    /// <summary>Turns one statement into the part that its first keyword calls for; null if it has nothing but comments.</summary>
    private static TextPart? ParseStatement(ReadOnlySpan<byte> statement)
    {
        string sql = Encoding.UTF8.GetString(statement);
        List<string> start = SqlTokens.Of(statement, LeadingTokens);
        return start.FirstOrDefault() switch
        {
            null => null,
            "PRAGMA" => ParsePragma(TokensOf(statement), sql),
            "VACUUM" => ParseVacuum(statement),
            "BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE" => ParseTransactionStatement(TokensOf(statement), sql),
            _ => SqlText.Of(sql, start),
        };
    }

    /// <summary>The tokens of one statement, with its words in upper case and without its closing semicolon.</summary>
    private static string[] TokensOf(ReadOnlySpan<byte> statement) => [.. SqlTokens.Of(statement).TakeWhile(static token => token != ";")];

    /// <summary>
    /// Parses <c>PRAGMA [schema.]name [= value | (value)]</c>. A pragma about the schema, the replica, the file's format or a field of its
    /// header becomes SQL that SQLite runs. Any other becomes a <see cref="Pragma"/>, which the connection handles itself.
    /// </summary>
    private static TextPart ParsePragma(string[] tokens, string sql)
    {
        string schema = tokens is [_, var given, ".", ..] ? SqlTokens.NameOf(given) : "";
        if (schema is not ("" or "MAIN" or "TEMP"))
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, $"unknown database {AsWritten(schema, sql)}");
        }

        string[] rest = tokens[(schema == "" ? 1 : 3)..];
        PragmaValue? value = rest switch
        {
            [_] => null,
            [_, "=", _, ..] => ValueOf(rest[2..]),
            [_, "(", _, .., ")"] => ValueOf(rest[2..^1]),
            _ => throw SyntaxError(tokens, sql),
        };
        string name = SqlTokens.NameOf(rest[0]);
        if (PragmaRules.DescribesSchema(name) || PragmaRules.InspectsReplica(name))
        {
            return new SqlText(sql, "PRAGMA") { IsQuery = true };
        }

        bool isOfHeader = HeaderField.Named(name) is not null && schema != "TEMP";
        return value switch
        {
            null when isOfHeader || PragmaRules.IsFileFormat(name) => new SqlText($"PRAGMA {name};", "PRAGMA") { IsQuery = true },
            { } number when isOfHeader => new SqlText(FormattableString.Invariant($"PRAGMA {name} = {number.SmallNumber};"), "PRAGMA"),
            _ => new Pragma(name.ToLowerInvariant(), value),
        };

        // A value has several tokens only if it is a number with a sign or a point.
        PragmaValue ValueOf(string[] words) => words is [not ['@' or ':' or '$' or '?', ..]] or ["-" or "+", _, ..] or [_, ".", ..]
            ? new(string.Concat(words.Select(SqlTokens.NameOf)))
            : throw SyntaxError(tokens, sql);
    }

    /// <summary>
    /// Parses <c>VACUUM [schema] [INTO expression]</c>, and keeps the expression as it was written. Throws SQLite's syntax error for any
    /// other form.
    /// </summary>
    private static Vacuum ParseVacuum(ReadOnlySpan<byte> statement)
    {
        string[] tokens = TokensOf(statement);
        string sql = Encoding.UTF8.GetString(statement);
        if (tokens is [_] or [_, not "INTO"])
        {
            return new(Target: null);
        }

        int into = tokens is [_, "INTO", _, ..] ? 1 : 2;
        return tokens.ElementAtOrDefault(into) == "INTO" && tokens.Length > into + 1
            ? new(Encoding.UTF8.GetString(SqlTokens.After(statement, "INTO"u8)))
            : throw SyntaxError(tokens, sql);
    }

    /// <summary>
    /// Parses a statement that begins or ends a transaction or a savepoint, in any of SQLite's spellings. The mode and the name of a
    /// transaction are ignored. Throws SQLite's syntax error for any other form.
    /// </summary>
    private static TransactionStatement ParseTransactionStatement(string[] tokens, string sql)
    {
        ReadOnlySpan<string> rest = tokens.AsSpan(tokens is ["BEGIN", "DEFERRED" or "IMMEDIATE" or "EXCLUSIVE", ..] ? 2 : 1);

        // A transaction may have a name, which means nothing.
        if (rest is ["TRANSACTION", ..])
        {
            rest = rest is [_, not "TO", ..] ? rest[2..] : rest[1..];
        }

        return tokens[0] switch
        {
            "BEGIN" when rest is [] => new(TransactionAction.Begin),
            "COMMIT" or "END" when rest is [] => new(TransactionAction.Commit),
            "ROLLBACK" when rest is [] => new(TransactionAction.Rollback),
            "ROLLBACK" when rest is ["TO", _] or ["TO", "SAVEPOINT", _] => new(TransactionAction.RollbackTo, SavepointName()),
            "SAVEPOINT" when tokens is [_, _] => new(TransactionAction.Save, SavepointName()),
            "RELEASE" when tokens is [_, _] or [_, "SAVEPOINT", _] => new(TransactionAction.Release, SavepointName()),
            _ => throw SyntaxError(tokens, sql),
        };

        string SavepointName() => tokens[^1][0] is '"' or '\'' or '_' or (>= 'A' and <= 'Z') or > '\x7F'
            ? AsWritten(SqlTokens.NameOf(tokens[^1]), sql)
            : throw SyntaxError(tokens, sql);
    }

    /// <summary>Creates the error for a malformed statement in SQLite's wording, naming the statement's last token.</summary>
    private static SqliteException SyntaxError(string[] tokens, string sql) =>
        ResultCodes.ExceptionOf(ResultCodes.Error, $"near \"{AsWritten(SqlTokens.NameOf(tokens[^1]), sql)}\": syntax error");

    /// <summary>
    /// Returns a name as the caller has spelled it in the SQL, for errors and savepoints, since tokens are in upper case. Returns the name
    /// unchanged if the SQL does not contain it.
    /// </summary>
    private static string AsWritten(string name, string sql) =>
        sql.LastIndexOf(name, StringComparison.OrdinalIgnoreCase) is >= 0 and var at ? sql.Substring(at, name.Length) : name;
}
