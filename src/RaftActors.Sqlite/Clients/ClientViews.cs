using System.Diagnostics;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Clients;

/// <summary>A pool of read connections that the application uses on its own threads. It ends with its database. Thread-safe.</summary>
internal sealed class ClientViews(string file, StoreOptions options, long tempStore, FailureLatch failure, CancellationToken closing)
{
    // The number of gaps that are tried until the WAL has FramesUnderClients frames.
    private const int Stages = 16;

    private static readonly int MaxIdle = Math.Clamp(2 * Environment.ProcessorCount, 8, 64);

    private readonly Lock _gate = new();
    private readonly Stack<ClientView> _idle = [];
    private readonly Dictionary<ClientView, long> _rentedAt = [];

    // While a gap lasts, no view is rented. Only the writer changes these fields.
    private (long Since, TimeSpan Limit) _gap;
    private long _stage;

    public string File => file;

    public StoreOptions Options => options;

    private bool IsInGap => Stopwatch.GetElapsedTime(_gap.Since) < _gap.Limit;

    /// <summary>Pins the committed state until the view is disposed. Null if the database is closed, or during a gap.</summary>
    public ClientView? TryRent()
    {
        ClientView? view;
        lock (_gate)
        {
            if (closing.IsCancellationRequested || IsInGap)
            {
                return null;
            }

            view = _idle.TryPop(out ClientView? idle) ? idle : Connect();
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
        lock (_gate)
        {
            _rentedAt.Remove(view);
            if (isReusable && _idle.Count < MaxIdle)
            {
                _idle.Push(view);
                return;
            }
        }

        view.Close("it has ended");
    }

    /// <summary>The WAL cannot restart under a reader, so one that is never closed would fill the disk.</summary>
    public void OnCommitted(int frames)
    {
        if (frames <= options.FramesUnderClients)
        {
            return;
        }

        ClientView[] overdue;
        lock (_gate)
        {
            overdue = [.. _rentedAt.Where(
                v => !v.Key.IsUnderLock && Stopwatch.GetElapsedTime(v.Value) >= options.LongestRead).Select(v => v.Key)];
            Array.ForEach(overdue, view => _rentedAt.Remove(view));
        }

        Array.ForEach(overdue, static view => view.Close("too much was written while it was open. Read in pages, and dispose each reader"));
    }

    /// <summary>
    /// Called by the writer after each batch. The WAL cannot restart while reads keep overlapping, however short each is. So at each stage
    /// of its growth, new reads wait until the open ones have ended and it is checkpointed. The limit of that wait grows with the WAL, and
    /// nobody waits for a read that is already older than the limit.
    /// </summary>
    public void LeaveGap(Checkpointer checkpointer)
    {
        long stage = (long)checkpointer.Frames * Stages / options.FramesUnderClients;
        if (stage == _stage && !IsInGap)
        {
            return;
        }

        lock (_gate)
        {
            TimeSpan limit = options.LongestRead * Math.Min(stage, Stages) / Stages;
            if (stage > _stage && _rentedAt.Count > 0 && Stopwatch.GetElapsedTime(_rentedAt.Values.Min()) < limit)
            {
                _gap = (Stopwatch.GetTimestamp(), limit);
                checkpointer.OnLongQueryStarted();
            }

            _stage = stage;
            _gap = IsInGap && _rentedAt.Count == 0 && checkpointer.TryCatchUp() ? default : _gap;
        }
    }

    /// <summary>The token has closed the views. This waits for one that is just being opened, which the token closes too.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _idle.Clear();
        }
    }

    private ClientView Connect()
    {
        Database db = new(file, Database.ReadOnly, ClockVfs.Over(options.Vfs));
        try
        {
            db.Execute(FormattableString.Invariant($"PRAGMA temp_store = {tempStore}"));
            return new ClientView(this, db, failure, closing);
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }
}
