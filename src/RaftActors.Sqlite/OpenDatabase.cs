using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite;

/// <summary>The writing connection and everything that lives as long as it does. An import replaces all of that.</summary>
internal sealed class OpenDatabase
{
    private readonly Database _db;
    private readonly CancellationTokenSource _closing;
    private readonly Vacuum _vacuum;
    private readonly RedoLog _redo;
    private readonly nint _begin;
    private readonly nint _commit;
    private readonly nint _dataVersion;
    private long _knownDataVersion;
    private long? _walBeforeRaise;

    public OpenDatabase(string file, StoreOptions options, Lock gate, FailureLatch failure, CancellationToken closing)
    {
        _db = DatabaseFile.Open(file, options);
        _closing = CancellationTokenSource.CreateLinkedTokenSource(closing);
        try
        {
            (_begin, _commit, _dataVersion) = (_db.Keep("BEGIN IMMEDIATE"), _db.Keep("COMMIT"), _db.Keep("PRAGMA data_version"));
            _knownDataVersion = DataVersion();
            _vacuum = new Vacuum(_db);
            Digest = new ContentDigest(_db);
            _redo = new RedoLog($"{file}-redo", options.RedoBufferBytes);
            Session = new WriteSession(_db, gate, Digest, _redo, options.MaxCommandSteps, failure, closing);
            Records = new RecordTable(_db, _redo);
            Checkpointer = new Checkpointer(_db, file, options, failure);
            Scrubber = new Scrubber(file, options, failure, _closing.Token);
            Views = new ViewPool(file, options, _db.Number("PRAGMA temp_store"), Checkpointer, failure, _closing.Token);
            Scrubber.OnOpened(Bytes());
            failure.ThrowIfSet();
        }
        catch
        {
            Checkpointer?.Dispose();
            _closing.Dispose();
            _db.Dispose();
            throw;
        }
    }

    public ContentDigest Digest { get; }

    public WriteSession Session { get; }

    public RecordTable Records { get; }

    public Checkpointer Checkpointer { get; }

    public Scrubber Scrubber { get; }

    public ViewPool Views { get; }

    public bool HasSurplusPages => _vacuum.PagesInStep > 0;

    public void Begin()
    {
        Session.CloseReaders();
        Views.OnBatchBegun();
        _db.Step(_begin);
        _walBeforeRaise = null;
        NoticeForeignWrites();
    }

    public void Commit()
    {
        Session.CloseReaders();
        Digest.Store();
        int releasedPages = _vacuum.Step();
        _db.Step(_commit);
        _redo.Clear();
        Checkpointer.OnCommitted(releasedPages);
        Views.OnBatchEnded();
        Scrubber.StartIfDue();
    }

    public void OnRaiseBegins() => _walBeforeRaise = _db.WalBytes;

    /// <summary>The batch holds only a raise. What that has written may have filled the disk, and must not stay there.</summary>
    public void RollBack()
    {
        Session.CloseReaders();
        _db.Execute("ROLLBACK");
        _db.TruncateWal(_walBeforeRaise ?? long.MaxValue);
        _redo.Clear();
        Session.Cache.Clear();
        Digest.Load();
        Views.OnBatchEnded();
    }

    /// <summary>Only while the batch has no changes.</summary>
    public void NoticeForeignWrites()
    {
        long version = DataVersion();
        if (version != _knownDataVersion)
        {
            _knownDataVersion = version;
            Session.Cache.Clear();
            Digest.Load();
            Scrubber.OnForeignWrite(Bytes());
        }
    }

    /// <summary>Between batches.</summary>
    public bool MergeIndexes(bool isFirstStep)
    {
        Begin();
        bool hasMore = FullTextMerge.Step(_db, isFirstStep);
        Commit();
        return hasMore;
    }

    /// <summary>Between batches. Null if it cannot begin now.</summary>
    public FilePurge? BeginPurge(string file, StoreOptions options, FailureLatch failure, out string? whyNot)
    {
        UnusedBytes? unused = UnusedBytes.Of(_db);
        whyNot = unused is null ? "it was created without auto_vacuum" : Checkpointer.EmptyWal();
        if (whyNot is not null)
        {
            return null;
        }

        ReadView view = new(file, options, failure, _closing.Token, opensForWriting: true);
        try
        {
            view.Use(static db => db.Execute("BEGIN; PRAGMA schema_version"));
            return new FilePurge(_db, Checkpointer, view, unused!);
        }
        catch
        {
            view.Dispose();
            throw;
        }
    }

    /// <param name="mayCheckpoint">True to leave a single file, if that is quick.</param>
    public void Close(bool mayCheckpoint)
    {
        _closing.Cancel();
        Views.Close();
        _closing.Dispose();
        Session.Dispose();
        _redo.Dispose();
        Checkpointer.Dispose();
        if (mayCheckpoint && Checkpointer.MayCheckpointOnClose)
        {
            _db.CheckpointOnClose();
        }

        _db.Dispose();
    }

    private long Bytes() => _db.Number("PRAGMA page_count") * _db.Number("PRAGMA page_size");

    private long DataVersion() => _db.Number(_dataVersion);
}
