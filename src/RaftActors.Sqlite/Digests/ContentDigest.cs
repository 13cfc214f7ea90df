using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Digests;

/// <summary>
/// Keeps the sum of each table up to date with the pre-update hook, which sees every changed row: also those of triggers, cascades and
/// REPLACE. The hook does not see rollbacks, so the caller reports them.
/// </summary>
internal sealed unsafe class ContentDigest
{
    private const int Delete = 9;
    private const int Insert = 18;

    private static readonly ulong StatisticsSeed = TableSum.SeedOf(Encoding.UTF8.GetBytes(Schema.Statistics));

    private readonly Database _db;
    private readonly nint _store;
    private readonly List<(TableSum Table, ulong Sum)> _undo = [];
    private Schema _schema = null!;
    private int _statementStart;
    private bool _hasNewSchema;
    private bool _hasMissedRow;
    private bool _mayHaveStale;

    public ContentDigest(Database db)
    {
        _db = db;
        _store = db.Keep($"REPLACE INTO {TableSum.Records} VALUES (?, ?)");
        Load();
        _ = sqlite3_preupdate_hook(
            db.Handle, (delegate* unmanaged[Cdecl]<nint, nint, int, byte*, byte*, long, long, void>)&OnChange, db.StateFor(this));
    }

    /// <summary>True while changes are ignored.</summary>
    public bool IsPaused { get; set; }

    /// <summary>The statement has written a row with the largest rowid, after which SQLite would choose rowids at random.</summary>
    public bool HasLargestRowid { get; private set; }

    /// <summary>
    /// How often a setting of a full-text index has ever been written on this connection. A rollback does not lower it, because FTS5 keeps
    /// some settings in the connection even then.
    /// </summary>
    public long IndexSettingWrites { get; private set; }

    /// <summary>The bytes of texts and blobs by which rows have ever grown.</summary>
    public long AddedBytes { get; private set; }

    /// <summary>While it is set, it gets the numbers of inserted, updated and deleted rows of each table.</summary>
    public SortedDictionary<string, long[]>? Tally { get; set; }

    /// <summary>If it is set, it gets each changed row, and follows the rollbacks.</summary>
    public ChangedRows? Rows { get; init; }

    /// <inheritdoc cref="Schema.Hash"/>
    public ulong SchemaHash => _schema.Hash;

    /// <inheritdoc cref="Schema.TablesCallChanges"/>
    public bool TablesCallChanges => _schema.TablesCallChanges;

    public IReadOnlyList<string> TablesWithDeferredKeys => _schema.TablesWithDeferredKeys;

    /// <summary>Whether a table with AUTOINCREMENT has ever existed.</summary>
    public bool HasSequences => _schema.Physical.Contains("sqlite_sequence");

    public bool HasStatistics => _schema.Physical.Contains(Schema.Statistics);

    /// <summary>False if <see cref="Value"/> may lack a change, because a table has to be read again or a row was missed.</summary>
    public bool IsExact => !_mayHaveStale && !_hasMissedRow;

    public ulong Value
    {
        get
        {
            ulong digest = _schema.Hash;
            foreach (TableSum table in _schema.Tables.Values)
            {
                digest += table.Name == TableSum.Records ? 0 : table.Sum;
            }

            return digest;
        }
    }

    /// <summary>Forgets what is in memory. Only between batches.</summary>
    public void Load()
    {
        Dictionary<string, ulong> stored = TableSum.ReadStored(_db);
        _schema = new Schema(_db, stored.ContainsKey(Schema.Statistics));
        SetSums(stored);
    }

    /// <summary>
    /// Like <see cref="Load"/>, for a database whose schema is known to be unchanged. It loads nothing and returns false if the planner's
    /// statistics have changed, which SQLite does not count as a change of the schema.
    /// </summary>
    public bool TryLoadSums()
    {
        Dictionary<string, ulong> stored = TableSum.ReadStored(_db);
        ulong statistics = _schema.Tables.GetValueOrDefault(StatisticsSeed)?.Stored ?? 0;
        if (stored.GetValueOrDefault(Schema.Statistics) != statistics)
        {
            return false;
        }

        SetSums(stored);
        return true;
    }

    /// <summary>False for the runtime's records, and for tables that hold the index of a virtual table.</summary>
    public bool IsContent(string table) => table != TableSum.Records && _schema.IsSummed(table);

    /// <summary>The start of a command. No earlier change can be undone any more.</summary>
    public Mark MarkCommand()
    {
        _undo.Clear();
        return MarkStatement();
    }

    public Mark MarkStatement()
    {
        HasLargestRowid = false;
        return new Mark(_schema, _statementStart = _undo.Count, Rows?.Count ?? 0, IndexSettingWrites);
    }

    public void RollBack(Mark mark)
    {
        for (int i = _undo.Count - 1; i >= mark.Changes; i--)
        {
            _undo[i].Table.Sum = _undo[i].Sum;
        }

        _undo.RemoveRange(mark.Changes, _undo.Count - mark.Changes);
        Rows?.Truncate(mark.Rows);
        (_schema, _statementStart) = (mark.Schema, mark.Changes);
    }

    /// <summary>After each statement that changes the schema or its statistics. The hook does not see all changes of the latter.</summary>
    public void OnSchemaChanged(bool hasAnalyzed = false)
    {
        Schema next = new(_db, hasAnalyzed || _schema.IsSummed(Schema.Statistics));
        foreach (TableSum table in next.Tables.Values)
        {
            TableSum? earlier = table.Name == Schema.Statistics ? null : _schema.Tables.GetValueOrDefault(table.Seed);
            (table.Sum, table.IsStale) = earlier is { IsStale: false } && table.HashesLike(earlier) ? (earlier.Sum, false) : (0, true);
        }

        (_schema, _hasNewSchema, _mayHaveStale) = (next, true, true);
    }

    /// <summary>At the end of a command or version raise, reads the tables whose sums it has left unknown.</summary>
    public void ComputeStale()
    {
        if (!_mayHaveStale)
        {
            return;
        }

        _mayHaveStale = false;
        foreach (TableSum table in _schema.Tables.Values.Where(static table => table.IsStale))
        {
            (table.Sum, table.IsStale) = (table.Compute(_db), false);
        }
    }

    /// <summary>The exact <see cref="Value"/> in the middle of a command.</summary>
    public ulong ComputeValue()
    {
        ThrowIfRowIsMissed();
        ComputeStale();
        return Value;
    }

    /// <summary>Writes the sums into the open batch.</summary>
    public void Store()
    {
        ThrowIfRowIsMissed();
        IsPaused = true;
        if (_hasNewSchema)
        {
            _db.Execute($"DELETE FROM {TableSum.Records} WHERE key < x''");
        }

        foreach (TableSum table in _schema.Tables.Values)
        {
            if (table.Sum != (_hasNewSchema ? 0 : table.Stored))
            {
                _db.Bind(_store, 1, Encoding.UTF8.GetBytes(table.Name), isText: true);
                _db.Check(sqlite3_bind_int64(_store, 2, (long)table.Sum));
                _db.Step(_store);
            }

            table.Stored = table.Sum;
        }

        (IsPaused, _hasNewSchema) = (false, false);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void OnChange(nint state, nint db, int operation, byte* schema, byte* table, long oldRowid, long newRowid)
    {
        ContentDigest digest = Database.Target<ContentDigest>(state);
        if (digest.IsPaused)
        {
            return;
        }

        if (MemoryMarshal.CreateReadOnlySpanFromNullTerminated(schema).SequenceEqual("temp"u8))
        {
            // A temporary table is no part of the state. But its rowids may be copied into that.
            digest.HasLargestRowid |= operation != Delete && newRowid == long.MaxValue;
            return;
        }

        try
        {
            ReadOnlySpan<byte> name = MemoryMarshal.CreateReadOnlySpanFromNullTerminated(table);
            TableSum? sum = digest._schema.Tables.GetValueOrDefault(TableSum.SeedOf(name));
            if (sum is null && name.EndsWith("_config"u8))
            {
                digest.IndexSettingWrites++;
            }

            digest.Apply(operation, sum, newRowid);
            digest.Rows?.Add(sum, operation == Insert ? null : oldRowid, operation == Delete ? null : newRowid);
        }
        catch (OutOfMemoryException)
        {
            digest._hasMissedRow = true;
        }
    }

    private void Apply(int operation, TableSum? table, long newRowid)
    {
        if (table is null || table.Name == Schema.Statistics)
        {
            return;
        }

        if (Tally is not null)
        {
            long[] counts = Tally.GetValueOrDefault(table.Name) ?? (Tally[table.Name] = new long[3]);
            counts[operation == Insert ? 0 : operation == Delete ? 2 : 1]++;
        }

        HasLargestRowid |= operation != Delete && newRowid == long.MaxValue;
        long growth = 0;
        ulong? before = operation == Insert ? 0 : table.HashOfChanged(_db.Handle, isNew: false, ref growth);
        ulong? after = operation == Delete ? 0 : table.HashOfChanged(_db.Handle, isNew: true, ref growth);
        AddedBytes += Math.Max(growth, 0);
        _hasMissedRow |= before is null || after is null;
        _mayHaveStale |= table.IsStale;
        if (!IsNoted(table))
        {
            _undo.Add((table, table.Sum));
        }

        table.Sum += after - before ?? 0;
    }

    private void SetSums(Dictionary<string, ulong> stored)
    {
        foreach (TableSum table in _schema.Tables.Values)
        {
            table.Sum = table.Stored = stored.GetValueOrDefault(table.Name);
        }
    }

    private void ThrowIfRowIsMissed()
    {
        if (_hasMissedRow)
        {
            throw ResultCodes.ExceptionOf(ResultCodes.NoMemory, "out of memory, or a changed row could not be read");
        }
    }

    private bool IsNoted(TableSum table)
    {
        for (int i = _statementStart; i < _undo.Count; i++)
        {
            if (_undo[i].Table == table)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A point to roll back to.</summary>
    public readonly record struct Mark(Schema Schema, int Changes, int Rows, long IndexSettingWrites);
}
