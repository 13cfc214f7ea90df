using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>Marks the errors that reject a command unless it catches them. They must occur on every member alike.</summary>
internal static class Rejections
{
    private const string Key = "RaftActors.Rejects";

    public static SqliteException Refusal(string why) => Marked(new SqliteException(why, ResultCodes.Refused));

    public static SqliteException Marked(SqliteException e)
    {
        e.Data[Key] = e.Message;
        return e;
    }

    /// <summary>Libraries wrap the errors of their SQL, as EF Core does in <c>DbUpdateException</c>.</summary>
    public static string? ReasonOf(Exception? e) => e is null ? null : e.Data[Key] as string ?? ReasonOf(e.InnerException);
}
