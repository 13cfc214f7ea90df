using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>Keeps track of which of its client's <see cref="TemporaryObjects"/> a draft has.</summary>
internal sealed class DraftTemporaries(Draft draft, TemporaryObjects ofClient)
{
    // Those that the draft has created, each time with the length of its log afterwards.
    private readonly Stack<(TemporaryObjects Objects, long LogLength)> _created = [];
    private readonly TemporaryObjects _all = ofClient;
    private TemporaryObjects _absent = ofClient;
    private bool _mayHaveChanged;

    /// <summary>Creates those that a text needs.</summary>
    public void Provide(string sql)
    {
        if (_absent.NeededBy(sql) is { IsEmpty: false } needed)
        {
            draft.WriteUnnoticed(needed.CreateIn);
            _created.Push((needed, draft.Log.Length));
            _absent = _absent.Without(needed);
        }
    }

    public void OnWrite(Statement statement) => _mayHaveChanged |= statement.WritesTemporary;

    public void OnRolledBack()
    {
        while (_created.TryPeek(out (TemporaryObjects Objects, long LogLength) last) && last.LogLength > draft.Log.Length)
        {
            _absent = _absent.With(_created.Pop().Objects);
        }
    }

    /// <summary>Returns what the client has after the commit.</summary>
    /// <param name="isReplicated">Members will repeat the draft's log, which therefore has to end by dropping them.</param>
    public TemporaryObjects Finish(bool isReplicated)
    {
        TemporaryObjects present = _mayHaveChanged ? TemporaryObjects.Of(draft.Database) : _all.Without(_absent);
        if (isReplicated && !present.IsEmpty)
        {
            draft.WriteUnnoticed(present.DropIn);
        }

        return _absent.With(present);
    }
}
