using RaftActors.Persistence.Format;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Persistence.Store;

/// <summary>
/// What the commands of a batch have changed in entities and events, until it is written together. A busy entity is then read and written
/// once for many events.
/// </summary>
internal sealed class PendingRows(Sql sql) : IWriteBuffer
{
    // Writing that much holds up the stream for 10 to 20 ms.
    private const int MaxBytes = 1 << 20;

    // Apart, because the running command may still be undone.
    private readonly RowSet _earlier = new();
    private readonly RowSet _current = new();
    private bool _hasWrittenEarlier;

    // The entities that the store's latest commit has written, as their rows are. Busy ones need not be read again.
    private Dictionary<string, Entity> _stored = new(StringComparer.Ordinal);

    public bool IsEmpty => _earlier.IsEmpty;

    public bool IsFull => _earlier.Bytes + _current.Bytes > MaxBytes;

    /// <summary>Of the earlier commands' last event that is not written; 0 if there is none.</summary>
    public long LastOffset => _earlier.LastOffset;

    private RowSet? Unwritten => _hasWrittenEarlier ? null : _earlier;

    public Entity Find(string id) =>
        _current.Find(id) ?? (Unwritten?.Find(id) ?? _stored.GetValueOrDefault(id))?.Copy() ?? Entity.Find(sql, id);

    /// <summary>The entity will be written as it is then. A new one gets its key now.</summary>
    public void Change(Entity entity)
    {
        _current.Add(entity);
        if (entity.Key == 0)
        {
            long last = Math.Max(_current.LastKey, Unwritten?.LastKey ?? 0);
            _current.LastKey = entity.Key = (last > 0 ? last : sql.Number("SELECT max(entity) FROM entities") ?? 0) + 1;
        }
    }

    /// <summary>Appends an event to a changed entity.</summary>
    public void Append(Entity entity, long offset, NumberedEvent numbered, string[] tags) => _current.Append(entity, offset, numbered, tags);

    void IWriteBuffer.Write()
    {
        Write();
        _stored = _earlier.CopyEntities();
    }

    /// <summary>For a command that goes on to change the tables directly.</summary>
    public void Write()
    {
        _stored.Clear();
        Unwritten?.Write(sql);
        _hasWrittenEarlier = true;
        _current.Write(sql);
        _current.Clear();
    }

    public void EndCommand(bool keepChanges)
    {
        if (keepChanges)
        {
            if (_hasWrittenEarlier)
            {
                _earlier.Clear();
            }

            _earlier.Add(_current);
        }

        _current.Clear();
        _hasWrittenEarlier = false;
    }

    public void Clear()
    {
        _earlier.Clear();
        _stored.Clear();
        EndCommand(keepChanges: false);
    }
}
