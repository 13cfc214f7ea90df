using System.Text;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>Splits a command text into <see cref="TextPart"/>s. Statements for SQLite that follow each other stay one part.</summary>
internal static class TextParser
{
    // Enough for CREATE TABLE IF NOT EXISTS temp.name.
    private const int LeadingTokens = 7;

    /// <exception cref="SqliteException">A statement for the connection is malformed.</exception>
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
            switch (PartOf(statement))
            {
                case SqlText { PragmaTables: [] } text:
                    run.Add(text);
                    break;
                case { } other:
                    EndRun(run, parts);
                    parts.Add(other);
                    break;
            }
        }

        EndRun(run, parts);
        return parts;
    }

    private static void EndRun(List<SqlText> run, List<TextPart> parts)
    {
        if (run is not [])
        {
            parts.Add(SqlText.Join(run));
            run.Clear();
        }
    }

    /// <summary>Null for one that has only comments.</summary>
    private static TextPart? PartOf(ReadOnlySpan<byte> statement)
    {
        string sql = Encoding.UTF8.GetString(statement);
        List<string> start = SqlTokens.Of(statement, LeadingTokens);
        return start.FirstOrDefault() switch
        {
            null => null,
            "PRAGMA" => PragmaOf(TokensOf(statement), sql),
            "VACUUM" => VacuumOf(statement),
            "BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE" => TransactionStatementOf(TokensOf(statement), sql),
            _ => SqlText.Of(sql, start),
        };
    }

    private static string[] TokensOf(ReadOnlySpan<byte> statement) => [.. SqlTokens.Of(statement).TakeWhile(static token => token != ";")];

    private static TextPart PragmaOf(string[] tokens, string sql)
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

    private static Vacuum VacuumOf(ReadOnlySpan<byte> statement)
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

    private static TransactionStatement TransactionStatementOf(string[] tokens, string sql)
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

    private static SqliteException SyntaxError(string[] tokens, string sql) =>
        ResultCodes.ExceptionOf(ResultCodes.Error, $"near \"{AsWritten(SqlTokens.NameOf(tokens[^1]), sql)}\": syntax error");

    // Tokens are in upper case, but an error has to show the caller's spelling.
    private static string AsWritten(string name, string sql) =>
        sql.LastIndexOf(name, StringComparison.OrdinalIgnoreCase) is >= 0 and var at ? sql.Substring(at, name.Length) : name;
}
