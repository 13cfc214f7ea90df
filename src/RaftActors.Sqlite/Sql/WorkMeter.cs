using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Counts the work of a command or query in steps of SQLite's virtual machine, which unlike time are the same on all members. Statements,
/// rows and bytes count too, so that a loop in C#, or one that fills the memory or the disk, reaches a limit about as soon as any other.
/// </summary>
internal sealed unsafe class WorkMeter
{
    public const int StepsBetweenChecks = 1000;

    private const int StepsForStatement = 500;
    private const int StepsForValue = 50;
    private const int StepsForByte = 2;
    private const int StepCounter = 4;

    private readonly Database _db;
    private readonly Func<long> _bytes;
    private readonly Func<bool> _mustStop;
    private long _steps;
    private bool _isStepping;

    /// <param name="db">The connection.</param>
    /// <param name="bytes">A running total of the bytes that its statements have produced.</param>
    /// <param name="mustStop">Asked while a statement runs. It must neither throw nor use the connection.</param>
    public WorkMeter(Database db, Func<long> bytes, Func<bool> mustStop)
    {
        (_db, _bytes, _mustStop) = (db, bytes, mustStop);
        sqlite3_progress_handler(db.Handle, StepsBetweenChecks, (delegate* unmanaged[Cdecl]<nint, int>)&OnProgress, db.StateFor(this));
    }

    public long Steps => _steps + (_bytes() * StepsForByte);

    /// <summary>About what it counts while a bound statement stores its own text and values, and returns a key.</summary>
    public static long StepsToStore(Statement statement)
    {
        long bytes = Encoding.UTF8.GetByteCount(statement.Text);
        foreach (object? value in statement.Values)
        {
            bytes += value is string text ? Encoding.UTF8.GetByteCount(text) : (value as byte[])?.Length ?? 0;
        }

        return StepsForStatement + (bytes * StepsForByte);
    }

    public void Reset() => _steps -= Steps;

    public void Start(Statement statement)
    {
        // SQLite counts across the runs of a statement, and what is in the cache differs between members.
        _ = sqlite3_stmt_status(statement.Handle, StepCounter, 1);
        _steps += StepsForStatement + (statement.Writes ? BytesIn(statement.Values) : 0);
    }

    /// <summary>The next row; null at the end. The store's own statements are neither counted nor interrupted.</summary>
    public object[]? Read(nint statement)
    {
        _isStepping = true;
        try
        {
            object[]? row = _db.Step(statement) ? Database.RowOf(statement) : null;
            _steps += row is null ? 0 : ((row.Length + 1) * StepsForValue) + (BytesIn(row) * StepsForByte);
            return row;
        }
        finally
        {
            _isStepping = false;
        }
    }

    private static long BytesIn(object?[] values)
    {
        long bytes = 0;
        foreach (object? value in values)
        {
            bytes += value is string text ? text.Length : value is byte[] blob ? blob.Length : 0;
        }

        return bytes;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnProgress(nint state)
    {
        WorkMeter meter = Database.Target<WorkMeter>(state);
        if (!meter._isStepping)
        {
            return 0;
        }

        meter._steps += StepsBetweenChecks;
        return meter._mustStop() ? 1 : 0;
    }
}
