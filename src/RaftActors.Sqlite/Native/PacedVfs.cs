using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftActors.Sqlite.Native;

/// <summary>A file system that syncs a long run of writes in pieces.</summary>
/// <remarks>
/// One sync of hundreds of megabytes holds up the syncs of the stream's log on the same disk for seconds. The other members would take
/// that for a hung disk, and replace their leader. A sync that fails here fails its write, and so the store.
/// </remarks>
internal static unsafe class PacedVfs
{
    public const int BytesBetweenSyncs = 8 << 20;

    private const int NormalSync = 2;
    private const int PageBytes = 4096;

    /// <summary>Returns the name to open databases with. No further file system can be derived from it.</summary>
    /// <param name="original">The file system that does everything else; null for the operating system's.</param>
    public static string Over(string? original) => Vfs.Derive(original, $"raftactors-paced-{original}", static vfs =>
    {
        vfs->FileBytes = OffsetOfPace(vfs->Original) + sizeof(Pace);
        vfs->Open = &Open;
    });

    /// <summary>Begins a new run for one of its files, so that many short ones never wait for a sync.</summary>
    public static void EndRun(VfsFile* file) => ((Pace*)file->Methods)->Unsynced = 0;

    private static int OffsetOfPace(Vfs* original) => (original->FileBytes + sizeof(long) - 1) / sizeof(long) * sizeof(long);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        Vfs* original = vfs->Original;
        int code = original->Open(original, name, file, flags, granted);
        if (code == ResultCodes.Ok && (flags & (Vfs.MainFlag | Vfs.WalFlag)) != 0)
        {
            Pace* pace = (Pace*)((byte*)file + OffsetOfPace(original));
            *pace = new Pace { Methods = *file->Methods, Original = file->Methods };
            pace->Methods.Write = &Write;
            pace->Methods.Sync = &Sync;
            file->Methods = &pace->Methods;
        }

        return code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(VfsFile* file, byte* bytes, int length, long offset)
    {
        Pace* pace = (Pace*)file->Methods;
        int code = pace->Original->Write(file, bytes, length, offset);

        // At the commit of a large batch, SQLite rewrites the small header of each frame, and each makes a whole page dirty.
        pace->Unsynced += offset == pace->NextOffset ? length : Math.Max(length, PageBytes);
        pace->NextOffset = offset + length;
        return code == ResultCodes.Ok && pace->Unsynced >= BytesBetweenSyncs ? SyncNow(file, NormalSync) : code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(VfsFile* file, int flags) => SyncNow(file, flags);

    private static int SyncNow(VfsFile* file, int flags)
    {
        EndRun(file);
        return ((Pace*)file->Methods)->Original->Sync(file, flags);
    }

    /// <summary>It lies behind the original's own state of a file. The file's methods point at it.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Pace
    {
        public VfsMethods Methods;
        public VfsMethods* Original;
        public long Unsynced;
        public long NextOffset;
    }
}
