using System.Diagnostics;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Clients;

/// <summary>A pool of read connections that the application uses on its own threads. It ends with its database. Thread-safe.</summary>
/// <remarks>
/// The WAL cannot restart while reads keep overlapping, however short each is. So at each stage of its growth there is a gap: new reads
/// wait until the open ones have ended and it is checkpointed. The limit of that wait grows with the WAL, and nobody waits for a read that
/// is already older than the limit. After the last stage such a read is ended, or one that is never closed would fill the disk.
/// </remarks>
internal sealed class ClientViews(
    string file, StoreOptions options, long tempStore, Checkpointer checkpointer, FailureLatch failure, CancellationToken closing)
{
    // The number of gaps that are tried until the WAL has FramesUnderClients frames.
    private const int Stages = 16;

    private static readonly int MaxIdle = Math.Clamp(2 * Environment.ProcessorCount, 8, 64);

    private readonly Lock _gate = new();
    private readonly List<ClientView> _idle = [];
    private readonly Dictionary<ClientView, long> _rentedAt = [];

    private (long Since, TimeSpan Limit) _gap;
    private long _stage;
    private bool _isCopying;
    private volatile bool _isInBatch;

    public string File => file;

    public StoreOptions Options => options;

    private bool IsInGap => Stopwatch.GetElapsedTime(_gap.Since) < _gap.Limit;

    /// <summary>Pins the committed state until the view is disposed. Null if the database is closed, or during a gap.</summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the functions that its queries call.</param>
    /// <param name="isForDraft">The caller is going to begin a draft, and so gets a view that has kept one, if there is any.</param>
    public ClientView? TryRent(string signature = "", bool isForDraft = false)
    {
        ClientView? view;
        lock (_gate)
        {
            if (closing.IsCancellationRequested || IsInGap)
            {
                return null;
            }

            view = TakeIdle(signature, isForDraft) ?? Connect(signature);
            _rentedAt.Add(view, Stopwatch.GetTimestamp());
        }

        bool hasBegun = false;
        try
        {
            return (hasBegun = view.TryBegin()) ? view : null;
        }
        finally
        {
            if (!hasBegun)
            {
                Return(view, isReusable: false);
            }
        }
    }

    public void Return(ClientView view, bool isReusable)
    {
        ClientView surplus = view;
        lock (_gate)
        {
            _rentedAt.Remove(view);
            CheckpointIfDrained();
            if (isReusable)
            {
                _idle.Add(view);
                if (_idle.Count <= MaxIdle)
                {
                    return;
                }

                // The one that has been idle for the longest time may have a signature that nobody asks for any more.
                surplus = _idle[0];
                _idle.RemoveAt(0);
            }
        }

        surplus.Close("it has ended");
    }

    /// <summary>The view is closed, and so no longer reads the WAL, whether or not its client returns it.</summary>
    public void Forget(ClientView view)
    {
        lock (_gate)
        {
            _rentedAt.Remove(view);
            CheckpointIfDrained();
        }
    }

    public void OnBatchBegun() => _isInBatch = true;

    /// <summary>Called by the writer.</summary>
    public void OnBatchEnded()
    {
        long stage = (long)checkpointer.Frames * Stages / options.FramesUnderClients;
        TimeSpan limit = options.LongestRead * Math.Min(stage, Stages) / Stages;
        ClientView[] overdue;
        lock (_gate)
        {
            overdue = stage < Stages ? [] : [.. _rentedAt.Keys.Where(view => !view.IsUnderLock && AgeOf(view) >= limit)];
            Array.ForEach(overdue, view => _rentedAt.Remove(view));
            if (stage > _stage && _rentedAt.Count > 0 && _rentedAt.Keys.Max(AgeOf) < limit && checkpointer.HasSpace())
            {
                _gap = (Stopwatch.GetTimestamp(), limit);
                checkpointer.OnLongQueryStarted();
            }

            (_stage, _isInBatch) = (stage, false);
            _gap = IsInGap && _rentedAt.Count == 0 && checkpointer.TryCatchUp() ? default : _gap;
            CheckpointIfDrained();
        }

        Array.ForEach(overdue, static view => view.Close("too much was written while it was open. Read in pages, and dispose each reader"));
    }

    /// <summary>The token has closed the views. This waits for one that is just being opened, which the token closes too.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _idle.Clear();
        }
    }

    private TimeSpan AgeOf(ClientView view) => Stopwatch.GetElapsedTime(_rentedAt[view]);

    // The writer ends a gap only after a batch, and none may come if every write follows a read.
    private void CheckpointIfDrained()
    {
        if (_rentedAt.Count > 0 || _isCopying || !IsInGap)
        {
            return;
        }

        _isCopying = true;
        _ = OwnThread.Run(() =>
        {
            // If this fails, an export or another program holds the WAL, and waiting is of no use.
            _ = checkpointer.CatchUp();
            lock (_gate)
            {
                (_gap, _isCopying) = (_isInBatch ? _gap : default, false);
            }
        });
    }

    // Queries leave the views with drafts alone, or each view would get a draft of its own in time.
    private ClientView? TakeIdle(string signature, bool isForDraft)
    {
        int index = IndexOfIdle(signature, hasDraft: isForDraft);
        if (index < 0 && isForDraft)
        {
            index = IndexOfIdle(signature, hasDraft: false);
        }

        if (index < 0)
        {
            return null;
        }

        ClientView view = _idle[index];
        _idle.RemoveAt(index);
        return view;
    }

    private int IndexOfIdle(string signature, bool hasDraft) =>
        _idle.FindLastIndex(view => view.Signature == signature && view.HasDraft == hasDraft);

    private ClientView Connect(string signature)
    {
        // SQLite leaves CHECK constraints out of the schema of a read-only connection, and classifying a write needs them.
        Database db = new(file, Database.ReadWrite, ClockVfs.Over(options.Vfs));
        try
        {
            db.Execute(FormattableString.Invariant($"PRAGMA query_only = ON; PRAGMA temp_store = {tempStore}"));
            db.Regexp.Timeout = RegexpFunction.ClientTimeout;

            // A write that is classified here must be prepared as the store will prepare it.
            db.EnforceForeignKeys(true);
            db.BeDefensive();
            return new ClientView(this, db, signature, failure, closing);
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }
}
