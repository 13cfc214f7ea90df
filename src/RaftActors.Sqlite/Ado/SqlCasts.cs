using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Ado;

/// <summary>Has SQLite convert a value to another storage class, as it does for a column of Microsoft.Data.Sqlite. Thread-safe.</summary>
/// <remarks>A reader's rows are copies, so their statement cannot convert them. An empty database in memory does that.</remarks>
internal static class SqlCasts
{
    private static readonly Lock Gate = new();
    private static readonly Database Empty = new(":memory:", Database.ReadWrite, null);
    private static readonly nint Echo = Empty.Keep("SELECT ?");

    public static long ToInteger(object stored) => Cast(stored, sqlite3_value_int64);

    public static double ToReal(object stored) => Cast(stored, sqlite3_value_double);

    public static byte[] ToBytes(object stored) => Cast(stored, static value => BytesOf(value).ToArray());

    private static T Cast<T>(object stored, Func<nint, T> read)
    {
        lock (Gate)
        {
            try
            {
                Empty.BindValue(Echo, 1, stored);
                Empty.Step(Echo);
                return read(sqlite3_column_value(Echo, 0));
            }
            finally
            {
                _ = sqlite3_reset(Echo);
                _ = sqlite3_clear_bindings(Echo);
            }
        }
    }
}
