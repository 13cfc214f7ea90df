using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RaftActors.Disk;
using RaftActors.Sqlite.Native;
using RaftActors.Storage;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Files;

/// <summary>Syncs the WAL and keeps it short, on a connection of its own, while batches continue.</summary>
/// <remarks>
/// The WAL restarts only if a batch begins when all of it is in the main file, which a checkpoint beside a busy writer never achieves. So
/// passes in the background copy and sync almost everything, and the writer copies the small rest between two batches.
/// </remarks>
internal sealed class Checkpointer : IDisposable
{
    private const int PageBytes = 4096;
    private const int SmallRestFrames = 128;

    private readonly Lock _gate = new();
    private readonly WalCheckpoints _checkpoints = new();
    private readonly Database _writer;
    private readonly Database _db;
    private readonly string _folder;
    private readonly StoreOptions _options;
    private readonly FailureLatch _failure;

    // The result is false if a reader has held it up.
    private Task<bool>? _round;
    private volatile int _frames;
    private volatile int _copied;
    private volatile bool _isClosing;
    private int _framesBefore;
    private int _releasedPages;
    private int _threshold;
    private int _startAt;
    private int _waitAt;
    private bool _hasSynced;
    private Task<bool>? _awaitedRound;

    public unsafe Checkpointer(Database writer, string file, StoreOptions options, FailureLatch failure)
    {
        (_writer, _folder, _options, _failure) = (writer, Path.GetDirectoryName(file)!, options, failure);

        // Open from the start, because only descriptors that exist when a write fails are sure to report that at their next fsync.
        _db = new Database(file, Database.ReadWrite, PacedVfs.Over(options.Vfs));
        try
        {
            _db.Execute("PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON; PRAGMA cache_size = 8; PRAGMA schema_version");
            AdaptToSize();
            _frames = (int)(writer.WalBytes / PageBytes);
        }
        catch
        {
            _db.Dispose();
            throw;
        }

        // This also replaces SQLite's own checkpoints.
        _ = Sqlite3.sqlite3_wal_hook(writer.Handle, (delegate* unmanaged[Cdecl]<nint, nint, byte*, int, int>)&OnWal, writer.StateFor(this));
    }

    /// <summary>False after a failure, and if a long read has let the WAL grow so far that copying it would take long.</summary>
    public bool MayCheckpointOnClose =>
        _failure.First is null && _frames - _copied <= _threshold + _options.FramesDuringCheckpoint && HasSpace();

    public int Frames => _frames;

    /// <summary>The WAL is well past the length at which it restarts if no reader holds it. Thread-safe.</summary>
    public bool IsRestartOverdue => _frames >= Math.Max(Volatile.Read(ref _threshold), 4 * _options.CheckpointFrames);

    /// <summary>
    /// Called by the writer before a long query, until it is true. A reader that begins when the whole WAL is in the main file does not
    /// keep it from restarting. It waits for one round only, because an export may hold that up.
    /// </summary>
    public bool TryCatchUp()
    {
        if (_frames >= _threshold && _copied < _frames && HasSpace())
        {
            if (_awaitedRound is null && _round is not { IsCompleted: false })
            {
                StartRound(_frames);
                _awaitedRound = _round;
            }

            if (_awaitedRound is not { IsCompleted: true })
            {
                return false;
            }

            if (_frames - _copied <= _options.CheckpointFrames)
            {
                _copied = _checkpoints.TryRun(_writer)?.Copied ?? _copied;
            }
        }

        return true;
    }

    public void OnLongQueryStarted() => _awaitedRound = null;

    /// <summary>Called by the writer after each batch.</summary>
    /// <param name="releasedPages">By how many pages the batch has made the database smaller.</param>
    public unsafe void OnCommitted(int releasedPages)
    {
        int frames = _frames;
        if (frames < _framesBefore)
        {
            // The WAL has restarted.
            AdaptToSize();
            (_copied, _waitAt) = (0, _threshold + _options.FramesDuringCheckpoint);
        }

        // The next round syncs this batch in the background. While rounds lag or are held up, too much would pile up for that.
        if (frames - _copied <= _threshold)
        {
            PacedVfs.EndRun(_writer.WalFile);
        }

        // Only a checkpoint truncates the file, and releasing pages may write few frames.
        if ((_releasedPages += releasedPages) >= _options.CheckpointFrames)
        {
            (_startAt, _releasedPages) = (0, 0);
        }

        _framesBefore = frames;
        if (_round is null)
        {
            if (frames >= _startAt && !HasSpace())
            {
                _startAt = frames + (_threshold / 4);
            }
            else if (frames >= _startAt)
            {
                StartRound(frames);
            }
        }
        else if (_round.IsCompleted || frames >= _waitAt)
        {
            // The reader that has held up a pass may have been the writer itself, at the end of a commit.
            bool isNear = _round.GetAwaiter().GetResult() || frames - _copied <= 2 * _options.FramesDuringCheckpoint;
            _round = null;
            if (isNear && frames >= _startAt && _failure.First is null && HasSpace())
            {
                _copied = _checkpoints.TryRun(_writer)?.Copied ?? _copied;
            }

            _startAt = Math.Max(_startAt, frames + (_threshold / 4));
        }
    }

    /// <summary>Called by the writer between batches: leaves the WAL file without a byte. Returns why it could not.</summary>
    public string? EmptyWal()
    {
        lock (_gate)
        {
            if (!HasSpace())
            {
                return "the disk has no space for a checkpoint";
            }

            if (!_writer.TryEmptyWal())
            {
                return "a long query, a copy, a check of the content or another program is reading it";
            }

            (_frames, _copied) = (0, 0);
            _writer.SyncWal();
            return null;
        }
    }

    /// <summary>A committed batch is either in the WAL, or a checkpoint has synced it in the main file before the WAL restarted.</summary>
    public Task SyncAsync() => OwnThread.Run(() =>
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosing, this);
            _failure.ThrowIfSet();
            try
            {
                _db.SyncWal();
                if (!_hasSynced)
                {
                    // An import has written the main file directly, and the names may be new.
                    _db.SyncMainFile();
                    DiskSync.SyncFolder(_folder);
                    _hasSynced = true;
                }
            }
            catch (SqliteException e)
            {
                _failure.Record(e);
            }
            catch (IOException e) when (!Shortages.IsOfFiles(e))
            {
                _failure.Record(new InvalidDataException(e.Message, e));
            }

            _failure.ThrowIfSet();
        }
    });

    public void Dispose()
    {
        _isClosing = true;
        Sqlite3.sqlite3_interrupt(_db.Handle);
        lock (_gate)
        {
            _db.Dispose();
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static unsafe int OnWal(nint state, nint db, byte* schema, int frames)
    {
        Database.Target<Checkpointer>(state)._frames = frames;
        return ResultCodes.Ok;
    }

    // A node may have hundreds of small stores, which must not each have the WAL and the cache of a large one.
    private void AdaptToSize()
    {
        long pages = _writer.MainBytes / PageBytes;
        _startAt = _threshold = (int)Math.Clamp(pages / 4, _options.CheckpointFrames, 8L * _options.CheckpointFrames);
        _writer.Execute(FormattableString.Invariant(
            $"PRAGMA cache_size = {Math.Clamp(pages / 32, 256, 8192)}; PRAGMA journal_size_limit = {2L * _threshold * PageBytes}"));
    }

    // A checkpoint extends the main file by many batches at once. If that filled the disk, every member would stop before its node had
    // begun to refuse writes, and again after each restart.
    public bool HasSpace()
    {
        long affordable = _options.FreeBytes(_folder) / 2 ?? long.MaxValue;
        try
        {
            return (long)_frames * PageBytes <= affordable
                || (_writer.Number("PRAGMA page_count") * PageBytes) - _writer.MainBytes <= affordable;
        }
        catch (SqliteException)
        {
            // Closing must not throw, and the next batch meets the same error.
            return false;
        }
    }

    private void StartRound(int frames)
    {
        // After a long export the backlog is large. Batches then go on at half the speed of the checkpoint.
        _waitAt = frames + Math.Max(_options.FramesDuringCheckpoint, (frames - _copied) / 2);
        _round = OwnThread.Run(CatchUp);
    }

    /// <summary>Blocks, on any thread. False if a reader has held it up.</summary>
    public bool CatchUp()
    {
        try
        {
            for (long before = int.MaxValue; ;)
            {
                if (Pass() is not { } pass || pass.Copied < pass.Frames)
                {
                    // A reader still needs the older pages.
                    return false;
                }

                int rest = _frames - pass.Copied;
                if (rest <= SmallRestFrames || rest > before * 3 / 4)
                {
                    return true;
                }

                before = rest;
            }
        }
        catch (SqliteException e)
        {
            if (e.SqliteErrorCode != ResultCodes.Interrupted)
            {
                _failure.Record(e);
            }

            return false;
        }
    }

    private (int Frames, int Copied)? Pass()
    {
        lock (_gate)
        {
            if (_isClosing || _failure.First is not null || _checkpoints.TryRun(_db) is not { } pass)
            {
                return null;
            }

            // SQLite syncs the main file only when nothing is left to copy, which would leave all of that to the writer.
            if (pass.Copied != _copied)
            {
                _db.SyncMainFile();
            }

            _copied = pass.Copied;
            return pass;
        }
    }
}
