using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Sees the syncs of SQLite's write-ahead logs, through its file system interface, and keeps a copy of each log at its latest sync. A loss
/// of power takes a log back to that copy. The main file stays, because SQLite copies only synced pages into it.
/// </summary>
internal static unsafe class SqliteSyncs
{
    private const string Synced = "synced";
    private const int WalFlag = 0x80000;

    // The places of xOpen in sqlite3_vfs and of xSync in sqlite3_io_methods, and the size of the latter, in pointers.
    private const int OpenSlot = 5, SyncSlot = 5, MethodSlots = 19;

    private static readonly Dictionary<nint, string> Paths = [];
    private static delegate* unmanaged[Cdecl]<nint, byte*, nint**, int, int*, int> _open;
    private static delegate* unmanaged[Cdecl]<nint, int, int> _sync;
    private static nint* _methods;
    private static bool _keepsCopies;

    /// <summary>To be called before the product opens its first database, because it copies the file system's methods then.</summary>
    /// <param name="keepsCopies">That is worth its time only in a life that may lose power.</param>
    public static void Watch(bool keepsCopies)
    {
        _keepsCopies = keepsCopies;
        if (_open is null)
        {
            nint* system = FindFileSystem(null);
            _open = (delegate* unmanaged[Cdecl]<nint, byte*, nint**, int, int*, int>)system[OpenSlot];
            system[OpenSlot] = (nint)(delegate* unmanaged[Cdecl]<nint, byte*, nint**, int, int*, int>)&Open;
        }
    }

    /// <summary>Takes the logs below this folder back to their latest sync, each if <paramref name="isLost"/> says so.</summary>
    public static void LoseUnsynced(string? states, Func<bool> isLost)
    {
        string[] logs = Directory.Exists(states) ? Directory.GetFiles(states, "*-wal", SearchOption.AllDirectories) : [];
        foreach (string log in logs.Where(log => File.Exists(CopyOf(log)) && isLost()))
        {
            File.Copy(CopyOf(log), log, overwrite: true);
            File.Delete($"{log[..^"wal".Length]}shm");
        }
    }

    [DllImport("e_sqlite3", EntryPoint = "sqlite3_vfs_find")]
    private static extern nint* FindFileSystem(byte* name);

    // Within the store's folder, the copy is moved and deleted with it.
    private static string CopyOf(string log) => Path.Combine(Path.GetDirectoryName(log)!, Synced, Path.GetFileName(log));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(nint system, byte* name, nint** file, int flags, int* granted)
    {
        int code = _open(system, name, file, flags, granted);
        if (code != 0 || (flags & WalFlag) == 0 || !_keepsCopies)
        {
            return code;
        }

        if (_methods is null)
        {
            _methods = (nint*)NativeMemory.Alloc(MethodSlots, (nuint)sizeof(nint));
            NativeMemory.Copy(*file, _methods, (nuint)(MethodSlots * sizeof(nint)));
            _sync = (delegate* unmanaged[Cdecl]<nint, int, int>)_methods[SyncSlot];
            _methods[SyncSlot] = (nint)(delegate* unmanaged[Cdecl]<nint, int, int>)&Sync;
        }

        *file = _methods;
        string path = Paths[(nint)file] = Marshal.PtrToStringUTF8((nint)name)!;
        if (new FileInfo(path) is { Exists: true, Length: 0 })
        {
            Keep(path);
        }

        return code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(nint file, int flags)
    {
        Keep(Paths[file]);
        return _sync(file, flags);
    }

    private static void Keep(string log)
    {
        // The folder of a store that is still open may have been deleted or moved.
        if (File.Exists(log))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(CopyOf(log))!);
            File.Copy(log, CopyOf(log), overwrite: true);
        }
    }
}
