using System.Text.RegularExpressions;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>A command text, adapted where SQL that is written for a plain file has an equivalent in a replicated database.</summary>
/// <param name="Sql">The adapted text.</param>
/// <param name="Verb">Its first keyword; empty if it has none.</param>
internal readonly partial record struct SqlText(string Sql, string Verb)
{
    /// <summary>It certainly writes. Other texts may too.</summary>
    public bool IsWrite => Verb is "INSERT" or "UPDATE" or "DELETE" or "REPLACE";

    /// <summary>The original text began with statements that need not run here.</summary>
    public bool IsUpkeep { get; private init; }

    public static SqlText Of(string sql, bool isInTransaction)
    {
        SqlText text = new(sql, TokensOf(sql, 1) is [var verb] ? verb : "");

        // Outside of a transaction, foreign keys are always on.
        if (text.Verb is "PRAGMA" or "VACUUM" && Upkeep().Match(sql) is { Success: true } upkeep
            && !(isInTransaction && upkeep.Groups["keys"].Success))
        {
            SqlText rest = Of(sql[upkeep.Length..], isInTransaction);
            return AnswerTo(upkeep) is { } answer ? new($"SELECT {answer};{rest.Sql}", "SELECT") : rest with { IsUpkeep = true };
        }

        return (text.IsWrite || text.Verb == "WITH") && sql.Contains("'localtime'", StringComparison.Ordinal)
            ? text with { Sql = WithLocalOffset(sql) }
            : text;
    }

    /// <summary>Null unless the whole text creates, releases or rolls back to a savepoint. Then its name.</summary>
    public string? Savepoint()
    {
        if (Verb is not ("SAVEPOINT" or "RELEASE" or "ROLLBACK"))
        {
            return null;
        }

        ReadOnlySpan<string> tokens = TokensOf(Sql, int.MaxValue).ToArray().AsSpan().TrimEnd(";");
        bool isWhole = tokens is ["SAVEPOINT" or "RELEASE", _] or ["RELEASE", "SAVEPOINT", _]
            or ["ROLLBACK", "TO", _] or ["ROLLBACK", "TO", "SAVEPOINT", _]
            or ["ROLLBACK", "TRANSACTION", "TO", _] or ["ROLLBACK", "TRANSACTION", "TO", "SAVEPOINT", _];
        return isWhole && tokens[^1][0] is '"' or '\'' or '_' or (>= 'A' and <= 'Z') or > '\x7F' ? AsWritten(tokens[^1]) : null;
    }

    // Tokens are in upper case, but an error has to show the caller's spelling.
    private string AsWritten(string token)
    {
        string name = SqlTokens.NameOf(token);
        return Sql.LastIndexOf(name, StringComparison.OrdinalIgnoreCase) is >= 0 and var at ? Sql.Substring(at, name.Length) : name;
    }

    private static List<string> TokensOf(string sql, int limit) => SqlTokens.Of(Sqlite3.Utf8(sql), limit);

    /// <summary>The column with which SQLite confirms a setting; null if it returns no row.</summary>
    private static string? AnswerTo(Match upkeep) => upkeep.Groups["name"].Value.ToLowerInvariant() switch
    {
        "" => null,
        "journal_mode" => "'wal' AS journal_mode",
        "busy_timeout" => $"{upkeep.Groups["number"]} AS timeout",
        var name => $"{upkeep.Groups["number"]} AS {name}",
    };

    // Members may be in different time zones, so the offset of the node that writes counts.
    private static string WithLocalOffset(string sql)
    {
        string offset = FormattableString.Invariant($"'{(int)TimeZoneInfo.Local.GetUtcOffset(DateTime.UtcNow).TotalMinutes} minutes'");
        return LocalNow().Replace(sql, match => match.Groups["call"] is { Success: true } call ? call.Value + offset : match.Value);
    }

    // A first statement that only tunes or tidies the file, which each member does by itself. Asking for a setting is not among them.
    [GeneratedRegex(
        """
        \A\s* ( VACUUM | PRAGMA \s+ (main\.)?
          ( (?<keys> foreign_keys \s*=\s* (on|1|true) )
          | (?<name> busy_timeout | mmap_size | wal_autocheckpoint | journal_size_limit ) \s* [=(] [\s'"]* (?<number>-?[0-9]+) [\s'")]*
          | ( synchronous | cache_size | temp_store | page_size ) \s* [=(][-\w\s'")]*
          | ( (?<name>journal_mode) | optimize | wal_checkpoint ) \s* ([=(][-\w\s'")]*)? ) ) \s* (;|\z)
        """,
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant | RegexOptions.IgnorePatternWhitespace,
        Timeout.Infinite)]
    private static partial Regex Upkeep();

    // The first branch is what EF Core makes of DateTime.Now. The others pass over strings, quoted names and comments, and over all from
    // the first definition on, which would keep today's offset for good.
    [GeneratedRegex(
        """
        (?<call> \b ( (date|time|datetime|julianday|unixepoch) \s*\( | strftime \s*\( ('[^']*'|[^,()'])+ , ) \s* 'now' \s*,\s* ) 'localtime'
        | '[^']*' | "[^"]*" | `[^`]*` | \[[^\]]*\] | --.* | /\*[\s\S]*?(\*/|\z) | (?<![\w@:$]) (CREATE|ALTER) \b [\s\S]*
        """,
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant | RegexOptions.IgnorePatternWhitespace,
        Timeout.Infinite)]
    private static partial Regex LocalNow();
}
