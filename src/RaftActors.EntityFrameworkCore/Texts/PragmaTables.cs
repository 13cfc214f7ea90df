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
    private const string Prefix = "pragma_";

    /// <summary>The pragmas of those tables that one statement names, in lower case.</summary>
    public static string[] NamedIn(string statement) => !statement.Contains(Prefix, StringComparison.OrdinalIgnoreCase) ? [] :
    [
        .. SqlTokens.Of(Encoding.UTF8.GetBytes(statement))
            .Select(static token => token.TrimStart('"').ToLowerInvariant())
            .Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(static name => name[Prefix.Length..])
            .Where(IsUnknownToReplica)
            .Distinct(StringComparer.Ordinal),
    ];

    /// <param name="query">One <c>SELECT</c>.</param>
    /// <param name="answers">One for each of its <see cref="SqlText.PragmaTables"/>.</param>
    public static SqlText Define(SqlText query, IEnumerable<StepResult> answers)
    {
        string sql = EmptyArguments().Replace(query.Sql, match =>
            match.Groups["pragma"] is { Success: true } pragma && IsUnknownToReplica(pragma.Value.ToLowerInvariant())
                ? Prefix + pragma.Value
                : match.Value);
        string tables = string.Join(", ", query.PragmaTables.Zip(answers, static (pragma, answer) => TableOf(pragma, answer.Sets[0])));
        return query with { Sql = $"WITH {tables} {sql.TrimStart().TrimStart(';')}", PragmaTables = [] };
    }

    private static bool IsUnknownToReplica(string pragma) => HeaderField.Named(pragma) is not null || ConnectionPragmas.Answers(pragma);

    private static string TableOf(string pragma, StepResult.Set answer) =>
        $"{Prefix}{pragma} ({string.Join(", ", answer.Columns)}) AS (VALUES ({string.Join(", ", answer.Rows[0].Select(LiteralOf))}))";

    private static string LiteralOf(object value) => value is string text
        ? $"'{text.Replace("'", "''", StringComparison.Ordinal)}'"
        : ((long)value).ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex(@"\b pragma_ (?<pragma> \w+ ) \s* \( \s* \)" + SqlText.OrQuoted, SqlText.Options, Timeout.Infinite)]
    private static partial Regex EmptyArguments();
}
