using System.Runtime.InteropServices;

namespace RaftActors.Sqlite.Native;

/// <summary>The C structure <c>sqlite3_vfs</c>, version 3.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct Vfs
{
    // Flags with which SQLite opens a file.
    public const int MainFlag = 0x100;
    public const int WalFlag = 0x80000;

    /// <summary>The name that SQLite knows for each name that <see cref="Derive"/> was given.</summary>
    private static readonly Dictionary<string, string> Registered = [];

    public int Version;
    public int FileBytes;
    public int MaxPath;
    public Vfs* Next;
    public nint Name;
    public nint Data;
    public delegate* unmanaged[Cdecl]<Vfs*, byte*, VfsFile*, int, int*, int> Open;
    public delegate* unmanaged[Cdecl]<Vfs*, byte*, int, int> Delete;
    public delegate* unmanaged[Cdecl]<Vfs*, byte*, int, int*, int> Access;
    public nint FullPath, DlOpen, DlError, DlSymbol, DlClose, Randomness, Sleep, CurrentDay, LastError;
    public delegate* unmanaged[Cdecl]<Vfs*, long*, int> CurrentTime;
    public nint SetSystemCall, GetSystemCall, NextSystemCall;

    /// <summary>Not part of SQLite's structure: only a file system from <see cref="Derive"/> has it.</summary>
    public Vfs* Original;

    public delegate void Change(Vfs* copy);

    /// <summary>Registers a changed copy of a file system, once for each name. It is never freed.</summary>
    /// <param name="original">Null for the operating system's.</param>
    /// <param name="name">What the copy is for.</param>
    /// <param name="change">Replaces its methods.</param>
    /// <returns>
    /// The name to open databases with. It is unique in the process, which may load this assembly once for each of its plug-ins, and has
    /// only one SQLite for all of them.
    /// </returns>
    public static string Derive(string? original, string name, Change change)
    {
        lock (Registered)
        {
            if (!Registered.TryGetValue(name, out string? unique))
            {
                Vfs* copy = (Vfs*)NativeMemory.Alloc((nuint)sizeof(Vfs));
                NativeMemory.Copy(Find(original), copy, (nuint)(sizeof(Vfs) - sizeof(Vfs*)));
                unique = $"{name}-{(nuint)copy:x}";
                copy->Name = Marshal.StringToCoTaskMemUTF8(unique);
                copy->Original = Find(original);
                change(copy);
                _ = Sqlite3.sqlite3_vfs_register(copy, 0);
                Registered.Add(name, unique);
            }

            return unique;
        }
    }

    /// <summary>Tries it, as SQLite does for a large savepoint.</summary>
    /// <param name="name">Null for the operating system's.</param>
    public static bool CanCreateTemporaryFile(string? name)
    {
        const int DeleteOnClose = 0x8, Exclusive = 0x10, Subjournal = 0x2000;
        Vfs* vfs = Find(name);
        VfsFile* file = (VfsFile*)NativeMemory.AllocZeroed((nuint)vfs->FileBytes);
        int code = vfs->Open(vfs, null, file, Database.ReadWrite | Database.Create | DeleteOnClose | Exclusive | Subjournal, null);
        if (file->Methods is not null)
        {
            _ = file->Methods->Close(file);
        }

        NativeMemory.Free(file);
        return code == ResultCodes.Ok;
    }

    /// <param name="name">Null for the operating system's.</param>
    public static Vfs* Find(string? name)
    {
        fixed (byte* wanted = name is null ? null : Sqlite3.Utf8(name))
        {
            return Sqlite3.sqlite3_vfs_find(wanted);
        }
    }
}

/// <summary>The start of the C structure <c>sqlite3_file</c>.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct VfsFile
{
    public VfsMethods* Methods;

    /// <summary>Belongs to the file system that has opened the file.</summary>
    public nint State;
}

/// <summary>The C structure <c>sqlite3_io_methods</c>, version 3.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct VfsMethods
{
    public int Version;
    public delegate* unmanaged[Cdecl]<VfsFile*, int> Close;
    public delegate* unmanaged[Cdecl]<VfsFile*, byte*, int, long, int> Read;
    public delegate* unmanaged[Cdecl]<VfsFile*, byte*, int, long, int> Write;
    public delegate* unmanaged[Cdecl]<VfsFile*, long, int> Truncate;
    public delegate* unmanaged[Cdecl]<VfsFile*, int, int> Sync;
    public delegate* unmanaged[Cdecl]<VfsFile*, long*, int> Size;
    public delegate* unmanaged[Cdecl]<VfsFile*, int, int> Lock;
    public delegate* unmanaged[Cdecl]<VfsFile*, int, int> Unlock;
    public delegate* unmanaged[Cdecl]<VfsFile*, int*, int> IsReserved;
    public delegate* unmanaged[Cdecl]<VfsFile*, int, void*, int> Control;
    public delegate* unmanaged[Cdecl]<VfsFile*, int> SectorSize;
    public delegate* unmanaged[Cdecl]<VfsFile*, int> Characteristics;
    public delegate* unmanaged[Cdecl]<VfsFile*, int, int, int, nint*, int> MapShared;
    public nint LockShared, Barrier, UnmapShared, Fetch, Unfetch;
}
