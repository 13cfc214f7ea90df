using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// The files of a <see cref="Draft"/>, which SQLite reaches through a virtual file system (VFS) of our own. The main file consists of
/// pinned pages, and is never written. The WAL is private, and is created only if the changed pages outgrow SQLite's cache.
/// </summary>
internal sealed unsafe class DraftFiles(PinnedPages pages, string path) : IDisposable
{
    /// <summary>
    /// SQLite's default file system. It opens those files of a draft (a private copy of the database) that are neither its main file nor
    /// its WAL, such as temporary ones.
    /// </summary>
    private static readonly Vfs* DefaultVfs = Vfs.Find(null);

    /// <summary>
    /// SQLite's callbacks for the main file of a draft (a private copy of the database): reads come from the pinned pages of one committed
    /// state, and writes fail.
    /// </summary>
    private static readonly VfsMethods* MainFileMethods = NewMethods(&ReadMain, &RefuseWrite, &SizeOfMain);

    /// <summary>
    /// SQLite's callbacks for the WAL of a draft (a private copy of the database), which read and write its private scratch file.
    /// </summary>
    private static readonly VfsMethods* WalMethods = NewMethods(&ReadWal, &WriteWal, null);

    /// <summary>
    /// The name under which the virtual file system for drafts (private copies of the database) is registered with SQLite, once for the
    /// process.
    /// </summary>
    private static readonly string VfsName = Register();

    /// <summary>
    /// The handle of the object whose connection this thread is opening. SQLite opens both files on the thread of <see cref="Connect"/>,
    /// and its callback learns from this which draft they belong to.
    /// </summary>
    [ThreadStatic]
    private static nint _opening;

    /// <summary>
    /// The handle by which SQLite's callbacks find this object. It is allocated by <see cref="Connect"/>, and freed by
    /// <see cref="Dispose"/>.
    /// </summary>
    private GCHandle _self;

    /// <summary>The scratch file that serves as the draft's WAL; null until SQLite first reads or writes that.</summary>
    private SafeFileHandle? _wal;

    /// <summary>
    /// The committed state that serves as the draft's main file. It may be replaced while the connection has neither a transaction nor
    /// cached pages.
    /// </summary>
    public PinnedPages Pages { get; set; } = pages;

    /// <summary>
    /// True once the changed pages have outgrown SQLite's cache, so that the draft has a scratch file. Such a draft is not reused.
    /// </summary>
    public bool HasWal => _wal is not null;

    /// <summary>The scratch file that serves as the draft's WAL. It is created at the first use.</summary>
    private SafeFileHandle Wal => _wal ??= ScratchFile.Create($"{path}-{Guid.NewGuid():N}");

    /// <summary>
    /// Opens the draft's connection on these files, runs the given pragmas, and begins a write transaction. That must never commit, and the
    /// connection must be closed before this object is disposed.
    /// </summary>
    public Database Connect(string settings)
    {
        _self = GCHandle.Alloc(this);
        _opening = GCHandle.ToIntPtr(_self);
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

    /// <summary>Closes the scratch file, and frees the handle for SQLite's callbacks. The connection must be closed before.</summary>
    public void Dispose()
    {
        _wal?.Dispose();
        if (_self.IsAllocated)
        {
            _self.Free();
        }
    }

    /// <summary>
    /// Registers the drafts' file system with SQLite, as the default one with other ways to open and to look for files. Returns its name.
    /// </summary>
    private static string Register() => Vfs.Derive(null, "raftactors-draft", static vfs =>
    {
        vfs->Open = &Open;
        vfs->Access = &EmptyFile.Access;
    });

    /// <summary>
    /// Creates a table of SQLite's file callbacks: those of an empty file, with the given ones for reading, writing and, unless it is null,
    /// the size.
    /// </summary>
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

    /// <summary>Returns the object that one of SQLite's open files belongs to.</summary>
    private static DraftFiles Of(VfsFile* file) => Database.Target<DraftFiles>(file->State);

    /// <summary>
    /// Converts an exception of a file callback to SQLite's result code, because an exception must not reach native code.
    /// </summary>
    private static int CodeOf(Exception e) => e switch
    {
        SqliteException error => error.SqliteExtendedErrorCode,
        IOException io when Storage.Shortages.IsOfSpace(io) => ResultCodes.Full,
        _ => ResultCodes.IoError,
    };

    /// <summary>
    /// SQLite's callback <c>xOpen</c>. It connects the main file and the WAL to the draft that this thread is opening, and leaves all other
    /// files to the default file system.
    /// </summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        if ((flags & (Vfs.MainFlag | Vfs.WalFlag)) == 0)
        {
            return DefaultVfs->Open(DefaultVfs, name, file, flags, granted);
        }

        *file = new VfsFile { Methods = (flags & Vfs.MainFlag) != 0 ? MainFileMethods : WalMethods, State = _opening };
        if (granted is not null)
        {
            *granted = flags;
        }

        return ResultCodes.Ok;
    }

    /// <summary>SQLite's callback <c>xRead</c> for the main file: reads from the pinned pages.</summary>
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

    /// <summary>
    /// SQLite's callback <c>xWrite</c> for the main file. It always fails, because a draft must never change the committed state.
    /// </summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int RefuseWrite(VfsFile* file, byte* bytes, int length, long offset) => ResultCodes.IoError;

    /// <summary>SQLite's callback <c>xFileSize</c> for the main file: the size of the pinned state.</summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int SizeOfMain(VfsFile* file, long* size)
    {
        *size = Of(file).Pages.Length;
        return ResultCodes.Ok;
    }

    /// <summary>SQLite's callback <c>xRead</c> for the WAL: reads from the draft's scratch file. A short read is an error.</summary>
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

    /// <summary>
    /// SQLite's callback <c>xWrite</c> for the WAL: writes changed pages that no longer fit in the cache to the draft's scratch file.
    /// </summary>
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
