using System.Data;
using System.Data.Common;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Ado;

/// <summary>A transaction within a command. In a query it does nothing, because that sees one state and cannot write.</summary>
internal sealed class NestedTransaction : DbTransaction
{
    private readonly StateConnection _connection;
    private readonly WriteSession? _session;

    // The transaction itself, and then its savepoints. Empty once it has ended.
    private readonly List<(string? Name, WriteSession.NestedStart? Start)> _open = [];

    public NestedTransaction(StateConnection connection)
    {
        (_connection, _session) = (connection, connection.Session is WriteSession { Phase: not Phase.Reading } session ? session : null);
        Begin(null);
    }

    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    public override bool SupportsSavepoints => true;

    protected override DbConnection DbConnection => _connection;

    public override void Commit() => End(Find(null), keepChanges: true);

    public override void Rollback() => End(Find(null), keepChanges: false);

    public override void Save(string savepointName)
    {
        _ = Find(null);
        Begin(savepointName);
    }

    public override void Release(string savepointName) => End(Find(savepointName), keepChanges: true);

    public override void Rollback(string savepointName)
    {
        End(Find(savepointName), keepChanges: false);
        Begin(savepointName);
    }

    public bool HasSavepoint(string name) => IndexOf(name) >= 0;

    /// <summary>Releasing that savepoint would leave none.</summary>
    public bool IsOutermost(string name) => IndexOf(name) == 1;

    protected override void Dispose(bool disposing)
    {
        if (disposing && _open.Count > 0)
        {
            Rollback();
        }

        base.Dispose(disposing);
    }

    private int IndexOf(string? name) => _open.FindLastIndex(open => string.Equals(open.Name, name, StringComparison.OrdinalIgnoreCase));

    private int Find(string? name) =>
        IndexOf(name) is >= 0 and var index
            ? index
            : throw new InvalidOperationException(_open.Count == 0 ? "The transaction has ended." : $"There is no savepoint {name}.");

    private void Begin(string? name)
    {
        if (_session is null)
        {
            _open.Add((name, null));
            return;
        }

        lock (_session.Gate)
        {
            _open.Add((name, _session.Phase == Phase.Reading ? null : _session.BeginNested()));
        }
    }

    private void End(int index, bool keepChanges)
    {
        WriteSession.NestedStart? start = _open[index].Start;
        _open.RemoveRange(index, _open.Count - index);
        if (start is not null)
        {
            lock (_session!.Gate)
            {
                _session.EndNested(start, keepChanges);
            }
        }
    }
}
