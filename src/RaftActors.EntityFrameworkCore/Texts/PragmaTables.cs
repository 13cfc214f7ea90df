using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>
/// Lets a <c>SELECT</c> read tables such as <c>pragma_user_version</c>, whose values the replica's SQLite does not know. Each becomes a
/// common table expression with the answer of its pragma.
/// </summary>
internal static partial class PragmaTables
{
    public const string Prefix = "pragma_";

    /// <summary>The pragmas of those tables that one statement names, in lower case.</summary>
    public static string[] NamedIn(string statement) => statement.Contains(Prefix, StringComparison.OrdinalIgnoreCase)
        ? [.. Table().Matches(statement).Select(PragmaOf).Where(IsUnknownToReplica).Distinct(StringComparer.Ordinal)]
        : [];

    /// <summary>A query that has a row if the application has a table or view with the name of that pragma's table.</summary>
    public static SqlText FindNamesake(string pragma) =>
        new($"SELECT 1 FROM sqlite_schema WHERE name = '{Prefix}{pragma}' COLLATE NOCASE", "SELECT") { IsQuery = true };

    /// <param name="query">One <c>SELECT</c>.</param>
    /// <param name="answers">Those of the pragmas whose tables it needs.</param>
    public static SqlText Define(SqlText query, Dictionary<string, StepResult> answers)
    {
        if (answers.Count == 0)
        {
            return query with { PragmaTables = [] };
        }

        string sql = Table().Replace(query.Sql, match => answers.ContainsKey(PragmaOf(match)) ? match.Groups["name"].Value : match.Value);
        string tables = string.Join(", ", answers.Select(static answer => TableOf(answer.Key, answer.Value.Sets[0])));
        string rest = Encoding.UTF8.GetString(SqlTokens.After(Encoding.UTF8.GetBytes(sql), "SELECT"u8));
        return query with { Sql = $"WITH {tables} SELECT{rest}", PragmaTables = [] };
    }

    /// <summary>Empty for a string or a comment.</summary>
    private static string PragmaOf(Match table) => table.Groups["pragma"].Value.ToLowerInvariant();

    private static bool IsUnknownToReplica(string pragma) => HeaderField.Named(pragma) is not null || ConnectionPragmas.Answers(pragma);

    private static string TableOf(string pragma, StepResult.Set answer) =>
        $"{Prefix}{pragma} ({string.Join(", ", answer.Columns)}) AS (VALUES ({string.Join(", ", answer.Rows[0].Select(LiteralOf))}))";

    private static string LiteralOf(object value) =>
        value is string text ? Database.Literal(text) : ((long)value).ToString(CultureInfo.InvariantCulture);

    // The schema and the arguments mean nothing here, and a common table expression takes neither.
    [GeneratedRegex(
        """
        ( \b (main|temp) \s*\.\s* )?
        (?<name> \b pragma_(?<pragma>\w+) | "pragma_(?<pragma>\w+)" | `pragma_(?<pragma>\w+)` | \[pragma_(?<pragma>\w+)\] )
        ( \s*\( \s* ('main')? \s*\) )?
        """ + SqlText.OrQuoted,
        SqlText.Options,
        Timeout.Infinite)]
    private static partial Regex Table();
}
