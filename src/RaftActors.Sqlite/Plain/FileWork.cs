using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Plain;

/// <summary>One import or export: its connections report progress and can be cancelled, also within a long statement.</summary>
internal sealed class FileWork(Action<string> onProgress, CancellationToken cancellation)
{
    private const int StepsBetweenReports = 200_000;

    private string _activity = "";

    private bool IsCancelled => cancellation.IsCancellationRequested;

    public void Show(string activity)
    {
        ThrowIfCancelled();
        _activity = activity;
        Report();
    }

    public void ThrowIfCancelled() => cancellation.ThrowIfCancellationRequested();

    /// <summary>A connection that knows the same functions as a member's, and enforces no foreign keys.</summary>
    public Database Open(string file, int mode) => Open(file, mode, out _);

    public unsafe Database Open(string file, int mode, out CommandFunctions functions)
    {
        Database db = new(file, mode, ClockVfs.Over(null));
        try
        {
            Sqlite3.sqlite3_progress_handler(
                db.Handle, StepsBetweenReports, (delegate* unmanaged[Cdecl]<nint, int>)&OnProgress, db.StateFor(this));
            functions = new CommandFunctions(db);
            db.EnforceForeignKeys(false);
            if (!Vfs.CanCreateTemporaryFile(null))
            {
                db.Execute("PRAGMA temp_store = MEMORY");
            }

            return db;
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }

    /// <summary>For a file that is thrown away after any failure, and so needs no journal.</summary>
    public static void Unprotect(Database db) =>
        db.Execute("PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -32768");

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnProgress(nint state)
    {
        FileWork work = Database.Target<FileWork>(state);
        work.Report();
        return work.IsCancelled ? 1 : 0;
    }

    private void Report() => onProgress(_activity);
}
