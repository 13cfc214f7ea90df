using System.Text.RegularExpressions;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>Statements for SQLite, adapted where SQL that is written for a plain file has an equivalent in a replicated database.</summary>
/// <param name="Sql">The adapted text.</param>
/// <param name="Verb">Its first keyword.</param>
internal sealed partial record SqlText(string Sql, string Verb) : TextPart
{
    public const RegexOptions Options =
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant | RegexOptions.IgnorePatternWhitespace;

    // A pattern ends with this alternative to pass over strings, quoted names and comments.
    public const string OrQuoted = """| '[^']*' | "[^"]*" | `[^`]*` | \[[^\]]*\] | --.* | /\*[\s\S]*?(\*/|\z)""";

    /// <summary>It certainly writes. Other texts may too.</summary>
    public bool IsWrite => Verb is "INSERT" or "UPDATE" or "DELETE" or "REPLACE";

    /// <summary>It certainly does not write.</summary>
    public bool IsQuery { get; init; }

    /// <summary>The pragmas whose answers have to be put into it first; see <see cref="Texts.PragmaTables"/>.</summary>
    public string[] PragmaTables { get; init; } = [];

    /// <param name="statement">One statement.</param>
    /// <param name="start">Its first tokens.</param>
    public static SqlText Of(string statement, List<string> start)
    {
        SqlText text = new(statement, start[0]) { IsQuery = start[0] is "SELECT" or "VALUES" or "EXPLAIN" };
        if (text.Verb == "SELECT" && Texts.PragmaTables.NamedIn(statement) is [_, ..] pragmas)
        {
            return text with { PragmaTables = pragmas };
        }

        if (start is ["CREATE", "TEMP" or "TEMPORARY", "TABLE", ..] or ["CREATE", "TABLE", "TEMP" or "\"TEMP", ".", ..]
            or ["CREATE", "TABLE", "IF", _, _, "TEMP" or "\"TEMP", ".", ..])
        {
            // SQLite would create temp.sqlite_sequence, which cannot be dropped, and would hide a member's own counters.
            return text with { Sql = Autoincrement().Replace(statement, static match => match.Groups["word"].Success ? "" : match.Value) };
        }

        return (text.IsWrite || text.Verb == "WITH") && statement.Contains("'localtime'", StringComparison.Ordinal)
            ? text with { Sql = WithLocalOffset(statement) }
            : text;
    }

    public static SqlText Join(List<SqlText> statements) => statements[0] with
    {
        Sql = string.Concat(statements.Select(static statement => statement.Sql)),
        IsQuery = statements.TrueForAll(static statement => statement.IsQuery),
    };

    // Members may be in different time zones, so the offset of the node that writes counts. A definition would keep that for good.
    private static string WithLocalOffset(string sql)
    {
        string offset = FormattableString.Invariant($"'{(int)TimeZoneInfo.Local.GetUtcOffset(DateTime.UtcNow).TotalMinutes} minutes'");
        return LocalNow().Replace(sql, match => match.Groups["call"] is { Success: true } call ? call.Value + offset : match.Value);
    }

    // This is what EF Core makes of DateTime.Now.
    [GeneratedRegex(
        @"(?<call> \b ( (date|time|datetime|julianday|unixepoch) \s*\( | strftime \s*\( ('[^']*'|[^,()'])+ , ) \s* 'now' \s*,\s* )"
        + "'localtime'" + OrQuoted,
        Options,
        Timeout.Infinite)]
    private static partial Regex LocalNow();

    [GeneratedRegex(@"(?<word> \b AUTOINCREMENT \b )" + OrQuoted, Options, Timeout.Infinite)]
    private static partial Regex Autoincrement();
}
