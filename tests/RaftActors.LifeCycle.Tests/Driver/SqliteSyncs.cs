using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Sees the syncs of SQLite's write-ahead logs, through its file system interface, and keeps a copy of each log at its latest sync. A loss
/// of power takes a log back to that copy. The main file stays, so a rule stands for its loss: no log may be restarted, truncated or deleted
/// while its main file has pages that are not synced.
/// </summary>
internal static unsafe class SqliteSyncs
{
    private const string Synced = "synced";
    private const int MainFlag = 0x100, WalFlag = 0x80000;

    // The places of the methods in sqlite3_vfs and in sqlite3_io_methods, and the size of the latter, in pointers.
    private const int OpenSlot = 5, DeleteSlot = 6;
    private const int WriteSlot = 3, TruncateSlot = 4, SyncSlot = 5, MethodSlots = 19;

    // By the address of each open file: its path, and SQLite's own table of its methods.
    private static readonly Dictionary<nint, (string Path, nint Methods)> Files = [];

    // By each such table, the copy that calls this class.
    private static readonly Dictionary<nint, nint> Tables = [];
    private static readonly HashSet<string> UnsyncedMainFiles = [];
    private static delegate* unmanaged[Cdecl]<nint, byte*, nint**, int, int*, int> _open;
    private static delegate* unmanaged[Cdecl]<nint, byte*, int, int> _delete;
    private static bool _keepsCopies;

    /// <summary>To be called before the product opens its first database, because it copies the file system's methods then.</summary>
    /// <param name="keepsCopies">That is worth its time only in a life that may lose power.</param>
    public static void Watch(bool keepsCopies)
    {
        _keepsCopies = keepsCopies;
        UnsyncedMainFiles.Clear();
        if (_open is null)
        {
            nint* system = FindFileSystem(null);
            _open = (delegate* unmanaged[Cdecl]<nint, byte*, nint**, int, int*, int>)system[OpenSlot];
            _delete = (delegate* unmanaged[Cdecl]<nint, byte*, int, int>)system[DeleteSlot];
            system[OpenSlot] = (nint)(delegate* unmanaged[Cdecl]<nint, byte*, nint**, int, int*, int>)&Open;
            system[DeleteSlot] = (nint)(delegate* unmanaged[Cdecl]<nint, byte*, int, int>)&Delete;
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
        if (code != 0 || name is null || (flags & (WalFlag | MainFlag)) == 0)
        {
            return code;
        }

        string path = Marshal.PtrToStringUTF8((nint)name)!;
        Files[(nint)file] = (path, (nint)(*file));
        *file = WatchedCopyOf(*file);
        if (IsLog(path) && new FileInfo(path) is { Exists: true, Length: 0 })
        {
            // What a connection without a log has written, such as a copy of the database, is synced in another way.
            UnsyncedMainFiles.Remove(MainFileOf(path));
            Keep(path);
        }

        return code;
    }

    private static nint* WatchedCopyOf(nint* methods)
    {
        if (!Tables.TryGetValue((nint)methods, out nint known))
        {
            nint* copy = (nint*)NativeMemory.Alloc(MethodSlots, (nuint)sizeof(nint));
            NativeMemory.Copy(methods, copy, (nuint)(MethodSlots * sizeof(nint)));
            copy[WriteSlot] = (nint)(delegate* unmanaged[Cdecl]<nint**, byte*, int, long, int>)&Write;
            copy[TruncateSlot] = (nint)(delegate* unmanaged[Cdecl]<nint**, long, int>)&Truncate;
            copy[SyncSlot] = (nint)(delegate* unmanaged[Cdecl]<nint**, int, int>)&Sync;
            Tables[(nint)methods] = known = (nint)copy;
        }

        return (nint*)known;
    }

    private static nint OriginalOf(nint** file, int slot) => ((nint*)Files[(nint)file].Methods)[slot];

    private static bool IsLog(string path) => path.EndsWith("-wal", StringComparison.Ordinal);

    private static string MainFileOf(string log) => log[..^"-wal".Length];

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(nint** file, byte* bytes, int length, long offset)
    {
        string path = Files[(nint)file].Path;
        if (!IsLog(path))
        {
            UnsyncedMainFiles.Add(path);
        }
        else if (offset == 0)
        {
            OnDiscarded(path);
        }

        return ((delegate* unmanaged[Cdecl]<nint**, byte*, int, long, int>)OriginalOf(file, WriteSlot))(file, bytes, length, offset);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(nint** file, long length)
    {
        if (length == 0)
        {
            OnDiscarded(Files[(nint)file].Path);
        }

        return ((delegate* unmanaged[Cdecl]<nint**, long, int>)OriginalOf(file, TruncateSlot))(file, length);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Delete(nint system, byte* name, int syncsFolder)
    {
        OnDiscarded(Marshal.PtrToStringUTF8((nint)name)!);
        return _delete(system, name, syncsFolder);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(nint** file, int flags)
    {
        string path = Files[(nint)file].Path;
        UnsyncedMainFiles.Remove(path);
        if (IsLog(path))
        {
            Keep(path);
        }

        return ((delegate* unmanaged[Cdecl]<nint**, int, int>)OriginalOf(file, SyncSlot))(file, flags);
    }

    private static void OnDiscarded(string path)
    {
        try
        {
            bool isSafe = !IsLog(path) || !UnsyncedMainFiles.Contains(MainFileOf(path));
            ViolationException.ThrowUnless(isSafe, "a write is not on the disk", () => $"{path} is discarded before its main file is synced");
        }
        catch (ViolationException)
        {
            // No exception may reach SQLite. The DefectWatch has seen it, and ends the life.
        }
    }

    private static void Keep(string log)
    {
        // The folder of a store that is still open may have been deleted or moved.
        if (_keepsCopies && File.Exists(log))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(CopyOf(log))!);
            File.Copy(log, CopyOf(log), overwrite: true);
        }
    }
}
