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

    public static SqlText Of(string sql, bool isInTransaction)
    {
        SqlText text = new(sql, TokensOf(sql, 1) is [var verb] ? verb : "");

        // Outside of a transaction, foreign keys are always on.
        if (text.Verb is "PRAGMA" or "VACUUM" && Upkeep().Match(sql) is { Success: true } upkeep
            && !(isInTransaction && upkeep.Groups["keys"].Success))
        {
            SqlText rest = Of(sql[upkeep.Length..], isInTransaction);
            return upkeep.Groups["journal"].Success ? new($"SELECT 'wal' AS journal_mode;{rest.Sql}", "SELECT") : rest;
        }

        // Members may be in different time zones, so the offset of the node that writes counts.
        return (text.IsWrite || text.Verb == "WITH") && sql.Contains("'localtime'", StringComparison.Ordinal)
            ? text with { Sql = LocalNow().Replace(sql, Modifier(TimeZoneInfo.Local.GetUtcOffset(DateTime.UtcNow))) }
            : text;

        static string Modifier(TimeSpan offset) => FormattableString.Invariant($"'now', '{(int)offset.TotalMinutes} minutes'");
    }

    /// <summary>Null unless the whole text creates, releases or rolls back to a savepoint. Then its name.</summary>
    public string? Savepoint() => Verb is not ("SAVEPOINT" or "RELEASE" or "ROLLBACK") ? null
        : TokensOf(Sql, 8).Where(static token => token is not (";" or "SAVEPOINT" or "TRANSACTION")).ToArray() switch
        {
            [var name] when Verb == "SAVEPOINT" => SqlTokens.NameOf(name),
            ["RELEASE", var name] => SqlTokens.NameOf(name),
            ["ROLLBACK", "TO", var name] => SqlTokens.NameOf(name),
            _ => null,
        };

    private static List<string> TokensOf(string sql, int limit) => SqlTokens.Of(Sqlite3.Utf8(sql), limit);

    // A first statement that only tunes or tidies the file, which each member does by itself.
    [GeneratedRegex(
        """
        \A\s* ( VACUUM | PRAGMA \s+ (main\.)?
          ( (?<keys> foreign_keys \s*=\s* (on|1|true) )
          | ( (?<journal>journal_mode) | synchronous | busy_timeout | cache_size | temp_store | mmap_size | page_size | optimize
            | wal_checkpoint | wal_autocheckpoint | journal_size_limit ) \s* ([=(][-\w\s'")]*)? ) ) \s* (;|\z)
        """,
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant | RegexOptions.IgnorePatternWhitespace,
        Timeout.Infinite)]
    private static partial Regex Upkeep();

    // What EF Core makes of DateTime.Now. Within a string, the quotes would be doubled.
    [GeneratedRegex(@"'now'\s*,\s*'localtime'", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex LocalNow();
}
