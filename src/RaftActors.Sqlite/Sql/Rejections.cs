using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>Marks the errors that reject a command unless it catches them. They must occur on every member alike.</summary>
internal static class Rejections
{
    private const string Mark = "RaftActors.Rejects";

    public static SqliteException Refusal(string why) => Marked(new SqliteException(why, ResultCodes.Refused));

    public static SqliteException Marked(SqliteException e)
    {
        e.Data[Mark] = true;
        return e;
    }

    public static string? ReasonOf(Exception e) => e is SqliteException && e.Data.Contains(Mark) ? e.Message : null;
}
