using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Recognizes a statement that has failed under the conflict resolution FAIL after it has changed rows. A plain file keeps those rows.
/// Here each statement is atomic, so its caller must get another error than there.
/// </summary>
internal static class PartialFailure
{
    private const int RaisedByTrigger = 1811;

    /// <summary>Null if a plain file would have kept nothing either. Ask before the statement is rolled back.</summary>
    /// <param name="db">The connection.</param>
    /// <param name="statement">The statement.</param>
    /// <param name="error">Its error.</param>
    /// <param name="totalBefore">SQLite's total of changed rows before it ran.</param>
    public static SqliteException? RefusalFor(Database db, Statement statement, SqliteException error, long totalBefore)
    {
        if (error.SqliteErrorCode != ResultCodes.Constraint || error.SqliteExtendedErrorCode == ResultCodes.ForeignKey
            || statement.ChangesPlans || sqlite3_total_changes64(db.Handle) == totalBefore)
        {
            return null;
        }

        // SQLite counts the statement's own rows only if it keeps them. But it counts those of triggers in any case.
        bool keepsRows = sqlite3_changes(db.Handle) > 0
            || MayFailWith(statement.Text, error)
            || db.Query("SELECT sql FROM sqlite_schema WHERE sql LIKE '%fail%'").Exists(row => MayFailWith((string)row[0], error));
        return keepsRows
            ? Rejections.Refusal($"FAIL cannot keep part of a statement, so all of it was undone. Use ABORT or IGNORE. {error.Message}")
            : null;
    }

    private static bool MayFailWith(string sql, SqliteException error)
    {
        bool isRaised = error.SqliteExtendedErrorCode == RaisedByTrigger;
        for (ReadOnlySpan<string> rest = CollectionsMarshal.AsSpan(SqlTokens.Of(Utf8(sql))); !rest.IsEmpty; rest = rest[1..])
        {
            bool fits = rest switch
            {
                ["INSERT" or "UPDATE", "OR", "FAIL", ..] or ["CONFLICT", "FAIL", ..] => !isRaised,
                ["RAISE", "(", "FAIL", ",", ['\'', .. string message], ")", ..] =>
                    isRaised && error.Message.Contains(message.Replace("''", "'", StringComparison.Ordinal), StringComparison.Ordinal),
                ["RAISE", "(", "FAIL", ..] => isRaised,
                _ => false,
            };
            if (fits)
            {
                return true;
            }
        }

        return false;
    }
}
