using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Files;

/// <summary>
/// The pages of a database as a read transaction sees them. SQLite offers those only to a backup, so this is a backup into a file system
/// that passes on what is written and stores nothing.
/// </summary>
internal sealed unsafe class PageReader : IDisposable
{
    private static readonly VfsMethods* Methods = NewMethods();
    private static readonly string SinkName = Register();

    private readonly Action<uint, ReadOnlySpan<byte>> _onPage;
    private readonly Database _sink;
    private nint _backup;

    /// <param name="source">A connection in a read transaction.</param>
    /// <param name="file">Its file.</param>
    /// <param name="onPage">Gets the number and the content of each page, in any order.</param>
    public PageReader(Database source, string file, Action<uint, ReadOnlySpan<byte>> onPage)
    {
        _onPage = onPage;
        _sink = new Database($"{file}-export", Database.ReadWrite | Database.Create, SinkName);
        try
        {
            _sink.MainFile->State = _sink.StateFor(this);
            _sink.Execute("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = 16");
            fixed (byte* main = "main\0"u8)
            {
                _backup = sqlite3_backup_init(_sink.Handle, main, source.Handle, main);
            }

            _sink.Check(_backup == 0 ? ResultCodes.NoMemory : ResultCodes.Ok);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Reads about that many pages. False after the last one.</summary>
    public bool Read(int pages) => sqlite3_backup_step(_backup, pages) switch
    {
        ResultCodes.Ok => true,
        ResultCodes.Done => false,
        var code => throw ResultCodes.ExceptionOf(code, StringOf(sqlite3_errstr(code))),
    };

    public void Dispose()
    {
        _ = sqlite3_backup_finish(_backup);
        _backup = 0;
        _sink.Dispose();
    }

    private static string Register() => Vfs.Derive(null, "raftactors-export", static vfs =>
    {
        vfs->FileBytes = sizeof(VfsFile);
        vfs->Open = &Open;
        vfs->Access = &EmptyFile.Access;
    });

    private static VfsMethods* NewMethods()
    {
        VfsMethods* methods = EmptyFile.NewMethods();
        methods->Write = &Write;
        return methods;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        *file = new VfsFile { Methods = Methods };
        if (granted is not null)
        {
            *granted = flags;
        }

        return ResultCodes.Ok;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(VfsFile* file, byte* page, int length, long offset)
    {
        try
        {
            Database.Target<PageReader>(file->State)._onPage((uint)(offset / length) + 1, new ReadOnlySpan<byte>(page, length));
            return ResultCodes.Ok;
        }
        catch (OutOfMemoryException)
        {
            return ResultCodes.NoMemory;
        }
    }
}
