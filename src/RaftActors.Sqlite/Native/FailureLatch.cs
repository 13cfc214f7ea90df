using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Native;

/// <summary>The first failure of a store, on whichever connection and thread. Thread-safe.</summary>
internal sealed class FailureLatch
{
    private Exception? _first;

    public Exception? First => Volatile.Read(ref _first);

    /// <summary>Returns the first failure, which may be an earlier one.</summary>
    public Exception Record(Exception cause)
    {
        Exception failure = cause is SqliteException e ? ResultCodes.AsFailure(e) : cause;
        return Interlocked.CompareExchange(ref _first, failure, null) ?? failure;
    }

    public void ThrowIfSet()
    {
        if (First is { } failure)
        {
            throw failure;
        }
    }
}
