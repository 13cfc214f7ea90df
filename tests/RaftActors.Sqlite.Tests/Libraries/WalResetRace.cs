using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>
/// Forces the schedule of the WAL-reset bug. A checkpoint that has read a changed header of the WAL unmaps the main file, and the writer
/// commits within that call.
/// </summary>
internal static unsafe class WalResetRace
{
    private static readonly string Name = Vfs.Derive(null, "wal-reset", static vfs => vfs->Open = &Open);

    private static Action? _onUnmap;

    /// <summary>Returns the values of a row that was set from 0 to 1, after a plain checkpoint and after one of ours.</summary>
    public static string Run(string folder) =>
        $"plain {Race(Path.Combine(folder, "plain.db"), isPlain: true)}, ours {Race(Path.Combine(folder, "ours.db"), false)}";

    private static long Race(string file, bool isPlain)
    {
        using Database writer = new(file, Database.ReadWrite | Database.Create, null);
        writer.Execute("PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 0 AS v; CREATE TABLE filler (v)");
        using Database plain = new(file, Database.ReadWrite, Name);
        plain.Execute("PRAGMA schema_version");
        using Checkpointer ours = new(writer, file, new StoreOptions { Vfs = Name }, new FailureLatch());
        Fill(writer, 1);
        _ = writer.Checkpoint();

        _onUnmap = () => Fill(writer, 1);
        _ = isPlain ? plain.Checkpoint().HasValue : ours.CatchUp();
        CommitOnce();

        // This commit goes into a frame that the bug has marked as copied, and the WAL then grows beyond those.
        writer.Execute("UPDATE t SET v = 1");
        Fill(writer, 50);
        Assert.True(writer.TryEmptyWal());
        using Database reader = new(file, Database.ReadOnly, null);
        return reader.Number("SELECT v FROM t");
    }

    private static void Fill(Database writer, int commits)
    {
        for (int i = 0; i < commits; i++)
        {
            writer.Execute("INSERT INTO filler VALUES (1)");
        }
    }

    private static void CommitOnce() => Interlocked.Exchange(ref _onUnmap, null)?.Invoke();

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        Vfs* system = Vfs.Find(null);
        int code = system->Open(system, name, file, flags, granted);
        if (code == ResultCodes.Ok)
        {
            VfsMethods* methods = (VfsMethods*)NativeMemory.Alloc((nuint)sizeof(VfsMethods));
            *methods = *file->Methods;
            methods->Unfetch = (nint)(delegate* unmanaged[Cdecl]<VfsFile*, long, nint, int>)&Unmap;
            file->Methods = methods;
        }

        return code;
    }

    // These connections map nothing, so the original has nothing to do.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Unmap(VfsFile* file, long offset, nint page)
    {
        CommitOnce();
        return ResultCodes.Ok;
    }
}
