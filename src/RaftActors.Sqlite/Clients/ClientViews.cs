using System.Diagnostics;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Clients;

/// <summary>A pool of read connections that the application uses on its own threads. It ends with its database. Thread-safe.</summary>
internal sealed class ClientViews(string file, StoreOptions options, long tempStore, FailureLatch failure, CancellationToken closing)
{
    private static readonly int MaxIdle = Math.Clamp(2 * Environment.ProcessorCount, 8, 64);

    private readonly Lock _gate = new();
    private readonly Stack<ClientView> _idle = [];
    private readonly Dictionary<ClientView, long> _rentedAt = [];

    public string File => file;

    public StoreOptions Options => options;

    /// <summary>Pins the committed state until the view is disposed. Null if the database is closed.</summary>
    public ClientView? TryRent()
    {
        ClientView? view;
        lock (_gate)
        {
            if (closing.IsCancellationRequested)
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
