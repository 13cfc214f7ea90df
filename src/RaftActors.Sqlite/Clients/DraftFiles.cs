using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The files of a <see cref="Draft"/>. Its main file consists of pinned pages, and is never written. Its WAL is private, and is created
/// only if the changed pages outgrow SQLite's cache.
/// </summary>
internal sealed unsafe class DraftFiles(PinnedPages pages, string path) : IDisposable
{
    private static readonly Vfs* Original = Vfs.Find(null);
    private static readonly VfsMethods* OfMain = NewMethods(&ReadMain, &Refuse, &SizeOfMain);
    private static readonly VfsMethods* OfWal = NewMethods(&ReadWal, &WriteWal, null);
    private static readonly string VfsName = Register();

    // SQLite opens both files on the thread of Connect.
    [ThreadStatic]
    private static nint _opening;

    private GCHandle _self;
    private SafeFileHandle? _wal;

    /// <summary>They may be replaced while the connection has neither a transaction nor cached pages.</summary>
    public PinnedPages Pages { get; set; } = pages;

    public bool HasWal => _wal is not null;

    private SafeFileHandle Wal => _wal ??= ScratchFile.Create($"{path}-{Guid.NewGuid():N}");

    /// <summary>Returns a connection in a write transaction, which must never commit, and must be closed before this is disposed.</summary>
    public Database Connect(string settings)
    {
        _opening = GCHandle.ToIntPtr(_self = GCHandle.Alloc(this));
        Database db = new(path, Database.ReadWrite, ClockVfs.Over(VfsName));
        try
        {
            // In this mode SQLite keeps the index of the WAL in its own memory.
            db.Execute($"PRAGMA locking_mode = EXCLUSIVE; {settings}; BEGIN IMMEDIATE");
            return db;
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _wal?.Dispose();
        if (_self.IsAllocated)
        {
            _self.Free();
        }
    }

    private static string Register() => Vfs.Derive(null, "raftactors-draft", static vfs =>
    {
        vfs->Open = &Open;
        vfs->Access = &EmptyFile.Access;
    });

    private static VfsMethods* NewMethods(
        delegate* unmanaged[Cdecl]<VfsFile*, byte*, int, long, int> read,
        delegate* unmanaged[Cdecl]<VfsFile*, byte*, int, long, int> write,
        delegate* unmanaged[Cdecl]<VfsFile*, long*, int> size)
    {
        VfsMethods* methods = EmptyFile.NewMethods();
        methods->Read = read;
        methods->Write = write;
        methods->Size = size is null ? methods->Size : size;
        return methods;
    }

    private static DraftFiles Of(VfsFile* file) => Database.Target<DraftFiles>(file->State);

    // An exception must not reach SQLite.
    private static int CodeOf(Exception e) => e is SqliteException error ? error.SqliteExtendedErrorCode
        : e is IOException io && Storage.Shortages.IsOfSpace(io) ? ResultCodes.Full
        : ResultCodes.IoError;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        if ((flags & (Vfs.MainFlag | Vfs.WalFlag)) == 0)
        {
            return Original->Open(Original, name, file, flags, granted);
        }

        *file = new VfsFile { Methods = (flags & Vfs.MainFlag) != 0 ? OfMain : OfWal, State = _opening };
        if (granted is not null)
        {
            *granted = flags;
        }

        return ResultCodes.Ok;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int ReadMain(VfsFile* file, byte* bytes, int length, long offset)
    {
        try
        {
            Of(file).Pages.Read(new Span<byte>(bytes, length), offset);
            return ResultCodes.Ok;
        }
        catch (Exception e)
        {
            return CodeOf(e);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Refuse(VfsFile* file, byte* bytes, int length, long offset) => ResultCodes.IoError;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SizeOfMain(VfsFile* file, long* size)
    {
        *size = Of(file).Pages.Length;
        return ResultCodes.Ok;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int ReadWal(VfsFile* file, byte* bytes, int length, long offset)
    {
        try
        {
            return RandomAccess.Read(Of(file).Wal, new Span<byte>(bytes, length), offset) == length ? ResultCodes.Ok : ResultCodes.IoError;
        }
        catch (Exception e)
        {
            return CodeOf(e);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int WriteWal(VfsFile* file, byte* bytes, int length, long offset)
    {
        try
        {
            RandomAccess.Write(Of(file).Wal, new ReadOnlySpan<byte>(bytes, length), offset);
            return ResultCodes.Ok;
        }
        catch (Exception e)
        {
            return CodeOf(e);
        }
    }
}
