using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// Tracks which of its client's <see cref="TemporaryObjects"/> a draft has, during one transaction. They are created in the draft only when
/// a text needs them.
/// </summary>
internal sealed class DraftTemporaries(Draft draft, TemporaryObjects ofClient)
{
    /// <summary>
    /// The groups of objects that were created in the draft, each with the length of the draft's log afterwards. A rollback to a shorter
    /// log has undone that group.
    /// </summary>
    private readonly Stack<(TemporaryObjects Objects, long LogLength)> _created = [];

    /// <summary>All temporary tables, indexes, views and triggers that the client had when the transaction began.</summary>
    private readonly TemporaryObjects _all = ofClient;

    /// <summary>
    /// The client's temporary objects that the draft lacks, because no text has needed them, or their creation was rolled back.
    /// </summary>
    private TemporaryObjects _absent = ofClient;

    /// <summary>
    /// True once a statement of the application may have changed a temporary object. The commit then has to read them back from the draft.
    /// </summary>
    private bool _mayHaveChanged;

    /// <summary>
    /// Creates those of the client's temporary objects that this SQL text needs, and that the draft (the transaction's private copy of the
    /// database) still lacks.
    /// </summary>
    public void Provide(string sql)
    {
        if (_absent.NeededBy(sql) is { IsEmpty: false } needed)
        {
            draft.WriteInternally(needed.CreateIn);
            _created.Push((needed, draft.Log.Length));
            _absent = _absent.Without(needed);
        }
    }

    /// <summary>
    /// Notes whether a write of the application may change a temporary object. If one may, the commit has to read the objects back.
    /// </summary>
    public void OnWrite(Statement statement) => _mayHaveChanged |= statement.WritesTemporary;

    /// <summary>
    /// Called after a savepoint has ended. Objects whose creation a rollback has undone count as absent again, so the next text that needs
    /// them creates them again.
    /// </summary>
    public void OnRolledBack()
    {
        while (_created.TryPeek(out (TemporaryObjects Objects, long LogLength) last) && last.LogLength > draft.Log.Length)
        {
            _absent = _absent.With(_created.Pop().Objects);
        }
    }

    /// <summary>Ends the transaction's use of temporary objects, and returns those that the client has after the commit.</summary>
    /// <param name="isReplicated">
    /// True if members will repeat the draft's log, which therefore has to end by dropping the temporary objects.
    /// </param>
    public TemporaryObjects Finish(bool isReplicated)
    {
        TemporaryObjects present = _mayHaveChanged ? TemporaryObjects.Of(draft.Database) : _all.Without(_absent);
        if (isReplicated && !present.IsEmpty)
        {
            draft.WriteInternally(present.DropIn);
        }

        return _absent.With(present);
    }
}
