using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>The read connection of one long query. Its token closes it at any time, without waiting for the handler.</summary>
internal sealed class QueryView : IStoreView
{
    [ThreadStatic]
    private static QueryView? _current;

    // A full temporary folder or a lack of memory is the query's own doing. Only damage concerns the store.
    private readonly FailureLatch _failure = new();
    private readonly FailureLatch _ofStore;
    private readonly object? _owner;
    private readonly Action<Session> _onClosed;
    private readonly CancellationTokenRegistration _registration;
    private nint? _scan;

    /// <param name="db">A connection in a read transaction, which the view then owns.</param>
    /// <param name="owner">The state machine's connection; null for that of any instance.</param>
    /// <param name="query">The query.</param>
    /// <param name="ofStore">The store's failure.</param>
    /// <param name="onClosed">Gets its session once the connection is closed, perhaps more than once.</param>
    /// <param name="closing">Cancelled when the store closes.</param>
    public QueryView(
        Database db, object? owner, IRunningQuery query, FailureLatch ofStore, Action<Session> onClosed, CancellationToken closing)
    {
        _onClosed = onClosed;
        (_owner, _ofStore) = (owner, ofStore);
        Session = new Session(db, new Lock(), long.MaxValue, _failure, closing);
        Session.SetQuery(query);
        _registration = closing.Register(Close);
    }

    public Session Session { get; }

    public bool IsOpen => Session.Database.Handle != 0;

    public Exception? Failure => _failure.First ?? Session.Interruption;

    /// <summary>Null unless this thread runs a long query of that state machine.</summary>
    public static Session? SessionOf(object owner) => _current is { } view && (view._owner ?? owner) == owner ? view.Session : null;

    public void Enter()
    {
        _current = this;
        lock (Session.Gate)
        {
            try
            {
                // Parsed within the handler, a large schema would make every query look long.
                _ = IsOpen ? Session.Database.Query("SELECT 1 FROM sqlite_schema LIMIT 0") : null;
            }
            catch (SqliteException e)
            {
                _failure.Record(e);
            }
        }
    }

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit)
    {
        lock (Session.Gate)
        {
            Session.CheckAccess();
            return RecordTable.Scan(Session.Database, _scan ??= Session.Database.Keep(RecordTable.ScanSql), from, before, limit);
        }
    }

    public void Dispose()
    {
        _current = null;
        Close();
        _registration.Dispose();
        if (_failure.First is InvalidDataException damage)
        {
            _ofStore.Record(damage);
        }
    }

    private void Close()
    {
        lock (Session.Gate)
        {
            Session.Dispose();
            Session.Database.Dispose();
        }

        _onClosed(Session);
    }
}
