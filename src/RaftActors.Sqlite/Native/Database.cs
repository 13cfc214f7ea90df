using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Data.Sqlite;
using RaftActors.Storage;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Native;

/// <summary>One native connection, for one thread at a time. Its methods throw <see cref="SqliteException"/>.</summary>
/// <remarks>
/// Files are read and synced through SQLite's own descriptors: closing any other descriptor of the database would drop the POSIX locks of
/// the whole process.
/// </remarks>
internal sealed unsafe class Database : IDisposable
{
    public const int ReadOnly = 1;
    public const int ReadWrite = 2;
    public const int Create = 4;

    private const int NoMutex = 0x8000;
    private const int ExtendedCodes = 0x2000000;
    private const int MainFileControl = 7;
    private const int WalFileControl = 28;
    private const int ResetCacheControl = 42;
    private const int FullSync = 3;
    private const int TruncatingCheckpoint = 3;
    private const int WalHeaderBytes = 32;
    private const int FrameHeaderBytes = 24;
    private const int WalIndexBlockBytes = 32768;
    private const int ForeignKeysOption = 1002;
    private const int TriggersOption = 1003;
    private const int NoCheckpointOnCloseOption = 1006;
    private const int DefensiveOption = 1010;
    private const int DeferredKeysStatus = 10;

    // Only another program, such as an operator's shell, can hold a lock.
    private const int BusyMilliseconds = 5000;

    private readonly string _file;
    private readonly List<nint> _kept = [];
    private readonly List<GCHandle> _callbacks = [];

    public Database(string file, int mode, string? vfs)
    {
        _file = file;
        nint db;
        int code;
        fixed (byte* path = Utf8(file), name = vfs is null ? null : Utf8(vfs))
        {
            code = sqlite3_open_v2(path, &db, mode | NoMutex | ExtendedCodes, name);
        }

        Handle = db;
        if (code != ResultCodes.Ok)
        {
            SqliteException error = ErrorOf(code);
            Dispose();
            throw error;
        }

        _ = sqlite3_busy_timeout(db, BusyMilliseconds);
        _ = Configure(db, NoCheckpointOnCloseOption, 1);
        try
        {
            EfFunctions.AddTo(this);
            Regexp = new RegexpFunction(this);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>0 once it is closed.</summary>
    public nint Handle { get; private set; }

    public RegexpFunction Regexp { get; }

    public bool IsInTransaction => sqlite3_get_autocommit(Handle) == 0;

    /// <summary>A deferred foreign key is violated, so the open transaction could not be committed now.</summary>
    public bool HasDeferredViolations
    {
        get
        {
            int current, highest;
            Check(sqlite3_db_status(Handle, DeferredKeysStatus, &current, &highest, 0));
            return current != 0;
        }
    }

    public VfsFile* MainFile => FileOf(MainFileControl);

    public VfsFile* WalFile => FileOf(WalFileControl);

    public long MainBytes => SizeOf(MainFile);

    public long WalBytes => SizeOf(WalFile);

    /// <summary>The target of a pointer from <see cref="StateFor"/>.</summary>
    public static T Target<T>(nint state) => (T)GCHandle.FromIntPtr(state).Target!;

    /// <summary>A column of the current row: a long, a double, a string, bytes or <see cref="DBNull"/>.</summary>
    public static object ValueOf(nint statement, int column) => ObjectOf(sqlite3_column_value(statement, column));

    /// <summary>A copy of one of SQLite's values, with the types of <see cref="ValueOf"/>.</summary>
    public static object ObjectOf(nint value) => sqlite3_value_type(value) switch
    {
        Integer => sqlite3_value_int64(value),
        Float => sqlite3_value_double(value),
        Text => Encoding.UTF8.GetString(BytesOf(value)),
        Blob => BytesOf(value).ToArray(),
        _ => DBNull.Value,
    };

    public static object[] RowOf(nint statement)
    {
        object[] row = new object[sqlite3_column_count(statement)];
        for (int i = 0; i < row.Length; i++)
        {
            row[i] = ValueOf(statement, i);
        }

        return row;
    }

    /// <summary>A name as SQL text.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>A string as SQL text.</summary>
    public static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>A pointer by which a callback finds an object, valid as long as the connection.</summary>
    public nint StateFor(object target)
    {
        _callbacks.Add(GCHandle.Alloc(target));
        return GCHandle.ToIntPtr(_callbacks[^1]);
    }

    /// <summary>Unlike the pragma, this works within a transaction.</summary>
    public void EnforceForeignKeys(bool isOn) => Check(Configure(Handle, ForeignKeysOption, isOn ? 1 : 0));

    public void EnableTriggers(bool isOn) => Check(Configure(Handle, TriggersOption, isOn ? 1 : 0));

    /// <summary>Refuses SQL that could corrupt the file, such as writes to the tables behind a full-text index.</summary>
    public void BeDefensive() => Check(Configure(Handle, DefensiveOption, 1));

    /// <summary>Only for frames that were never committed. SQLite leaves those in the file.</summary>
    public void TruncateWal(long bytes)
    {
        VfsFile* wal = WalFile;
        CheckFile(SizeOf(wal) > bytes ? wal->Methods->Truncate(wal, bytes) : ResultCodes.Ok);
    }

    public void CheckpointOnClose() => _ = Configure(Handle, NoCheckpointOnCloseOption, 0);

    public void Execute(string sql)
    {
        fixed (byte* text = Utf8(sql))
        {
            Check(sqlite3_exec(Handle, text, 0, 0, 0));
        }
    }

    /// <summary>The caller finalizes the statement.</summary>
    public nint Prepare(string sql)
    {
        nint statement;
        fixed (byte* text = Utf8(sql))
        {
            Check(sqlite3_prepare_v3(Handle, text, -1, 0, &statement, null));
        }

        return statement;
    }

    /// <summary>Prepares a statement that lives as long as the connection.</summary>
    public nint Keep(string sql)
    {
        _kept.Add(Prepare(sql));
        return _kept[^1];
    }

    /// <summary>False at the end. The statement is reset then, and after an error.</summary>
    public bool Step(nint statement)
    {
        int code = sqlite3_step(statement);
        if (code == ResultCodes.Row)
        {
            return true;
        }

        SqliteException? error = code == ResultCodes.Done ? null : ErrorOf(code);
        _ = sqlite3_reset(statement);
        return error is null ? false : throw error;
    }

    public List<object[]> Query(string sql)
    {
        nint statement = Prepare(sql);
        try
        {
            List<object[]> rows = [];
            while (Step(statement))
            {
                rows.Add(RowOf(statement));
            }

            return rows;
        }
        finally
        {
            _ = sqlite3_finalize(statement);
        }
    }

    public long Number(string sql) => (long)Query(sql)[0][0];

    /// <summary>Runs a kept statement that returns a number.</summary>
    public long Number(nint statement)
    {
        Step(statement);
        long number = sqlite3_value_int64(sqlite3_column_value(statement, 0));
        _ = sqlite3_reset(statement);
        return number;
    }

    public void Bind(nint statement, int index, ReadOnlySpan<byte> bytes, bool isText = false)
    {
        // A null pointer would bind NULL.
        fixed (byte* start = bytes.IsEmpty ? "\0"u8 : bytes)
        {
            Check(isText
                ? sqlite3_bind_text(statement, index, start, bytes.Length, Transient)
                : sqlite3_bind_blob(statement, index, start, bytes.Length, Transient));
        }
    }

    public void BindValue(nint statement, int index, object? value)
    {
        switch (value)
        {
            case string text:
                byte[] buffer = ArrayPool<byte>.Shared.Rent(Encoding.UTF8.GetByteCount(text));
                Bind(statement, index, buffer.AsSpan(0, Encoding.UTF8.GetBytes(text, buffer)), isText: true);
                ArrayPool<byte>.Shared.Return(buffer);
                break;
            case byte[] bytes:
                Bind(statement, index, bytes);
                break;
            case PinnedValue large:
                Check(large.BindTo(statement, index));
                break;
            case long number:
                Check(sqlite3_bind_int64(statement, index, number));
                break;
            case double number:
                Check(double.IsNaN(number)
                    ? throw ResultCodes.ExceptionOf(ResultCodes.Mismatch, "NaN cannot be stored")
                    : sqlite3_bind_double(statement, index, number));
                break;
            default:
                Check(sqlite3_bind_null(statement, index));
                break;
        }
    }

    public void BindValues(nint statement, object?[] values)
    {
        for (int i = 0; i < values.Length; i++)
        {
            BindValue(statement, i + 1, values[i]);
        }
    }

    /// <summary>Copies what no reader needs any more from the WAL to the main file. Null if somebody else is doing that.</summary>
    public (int Frames, int Copied)? Checkpoint()
    {
        int frames, copied;
        int code = sqlite3_wal_checkpoint_v2(Handle, null, 0, &frames, &copied);
        if ((code & 0xFF) == ResultCodes.Busy)
        {
            return null;
        }

        Check(code);
        return (frames, copied);
    }

    /// <summary>Copies the whole WAL and truncates it. False if a reader still needs it after a moment.</summary>
    public bool TryEmptyWal()
    {
        _ = sqlite3_busy_timeout(Handle, 50);
        int code = sqlite3_wal_checkpoint_v2(Handle, null, TruncatingCheckpoint, null, null);
        _ = sqlite3_busy_timeout(Handle, BusyMilliseconds);
        Check((code & 0xFF) == ResultCodes.Busy ? ResultCodes.Ok : code);
        return code == ResultCodes.Ok;
    }

    public void SyncMainFile() => Sync(MainFile);

    public void SyncWal() => Sync(WalFile);

    /// <summary>Looks at the main file itself, whereas SQLite may take its first page from the WAL.</summary>
    public bool MainFileStartsWith(ReadOnlySpan<byte> expected)
    {
        Span<byte> found = stackalloc byte[expected.Length];
        ReadMainFile(found, 0);
        return expected.SequenceEqual(found);
    }

    /// <summary>What lies beyond the end of the file is zero.</summary>
    public void ReadMainFile(Span<byte> bytes, long offset) => Read(MainFile, bytes, offset);

    /// <summary>Bypasses SQLite's locks and caches.</summary>
    public void WriteMainFile(ReadOnlySpan<byte> page, long offset)
    {
        VfsFile* file = MainFile;
        fixed (byte* start = page)
        {
            CheckFile(file->Methods->Write(file, start, page.Length, offset));
        }
    }

    /// <summary>The numbers of the pages in the first frames of the WAL.</summary>
    public SortedSet<uint> PagesInWal(int frames, int pageBytes)
    {
        SortedSet<uint> pages = [];
        Span<byte> number = stackalloc byte[sizeof(uint)];
        for (long frame = 0; frame < frames; frame++)
        {
            Read(WalFile, number, WalHeaderBytes + (frame * (FrameHeaderBytes + pageBytes)));
            pages.Add(BinaryPrimitives.ReadUInt32BigEndian(number));
        }

        return pages;
    }

    /// <summary>Frames count from 1.</summary>
    public void ReadWalFrame(Span<byte> bytes, long frame, int pageBytes, int offset) =>
        Read(WalFile, bytes, WalHeaderBytes + ((frame - 1) * (FrameHeaderBytes + pageBytes)) + FrameHeaderBytes + offset);

    /// <summary>A block of the WAL's index in shared memory, which exists once the connection has read.</summary>
    public ReadOnlySpan<uint> WalIndex(int block)
    {
        nint start;
        CheckFile(MainFile->Methods->MapShared(MainFile, block, WalIndexBlockBytes, 0, &start));
        CheckFile(start == 0 ? ResultCodes.IoError : ResultCodes.Ok);
        return new((void*)start, WalIndexBlockBytes / sizeof(uint));
    }

    /// <summary>Between transactions, makes SQLite read every page anew. False if the library is older than 3.40.1, and cannot.</summary>
    public bool TryDropCachedPages() => sqlite3_file_control(Handle, null, ResetCacheControl, null) == ResultCodes.Ok;

    public void Check(int code)
    {
        if (code != ResultCodes.Ok)
        {
            throw ErrorOf(code);
        }
    }

    public void Dispose()
    {
        _kept.ForEach(static statement => _ = sqlite3_finalize(statement));
        _kept.Clear();
        _ = sqlite3_close_v2(Handle);
        Handle = 0;
        _callbacks.ForEach(static callback => callback.Free());
        _callbacks.Clear();
    }

    private static void CheckFile(int code)
    {
        if (code != ResultCodes.Ok)
        {
            throw ResultCodes.ExceptionOf(code, StringOf(sqlite3_errstr(code)));
        }
    }

    private static void Read(VfsFile* file, Span<byte> bytes, long offset)
    {
        fixed (byte* start = bytes)
        {
            CheckFile(file->Methods->Read(file, start, bytes.Length, offset) is not ResultCodes.ShortRead and var code ? code : 0);
        }
    }

    private static void Sync(VfsFile* file) => CheckFile(file->Methods->Sync(file, FullSync));

    private static long SizeOf(VfsFile* file)
    {
        long size = 0;
        CheckFile(file->Methods is null ? ResultCodes.Ok : file->Methods->Size(file, &size));
        return size;
    }

    private VfsFile* FileOf(int control)
    {
        VfsFile* file;
        CheckFile(sqlite3_file_control(Handle, null, control, &file));
        return file;
    }

    private SqliteException ErrorOf(int code)
    {
        if (OperatingSystem.IsWindows() && code == ResultCodes.DeleteFailed)
        {
            // SQLite has retried for a second. With this code, the member goes on trying.
            return ResultCodes.ExceptionOf(ResultCodes.CannotOpen, $"the -journal or -wal file of {_file} is held by another program");
        }

        // SQLite reports an exceeded quota, and no space for a new file or for the index of the WAL, as errors of other kinds.
        bool isFull = (code & 0xFF) is ResultCodes.IoError or ResultCodes.CannotOpen
            && code is not (ResultCodes.FsyncFailed or ResultCodes.FolderFsyncFailed)
            && Shortages.IsOfSpace(new IOException(null, sqlite3_system_errno(Handle)));
        return isFull
            ? ResultCodes.ExceptionOf(ResultCodes.Full, StringOf(sqlite3_errstr(ResultCodes.Full)))
            : ResultCodes.ExceptionOf(code, StringOf(sqlite3_errmsg(Handle)));
    }
}
