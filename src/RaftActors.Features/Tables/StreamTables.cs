using RaftActors.Features.Commands;
using RaftActors.Features.Time;

namespace RaftActors.Features.Tables;

/// <summary>All <see cref="FeatureTable"/>s of one typed state machine. Only the caller of that state machine uses them.</summary>
internal sealed class StreamTables
{
    private readonly FeatureTable[] _tables = FeatureRegistry.CreateTables();
    private readonly TimeTable _time;

    public StreamTables() => _time = Get<TimeTable>();

    /// <inheritdoc cref="TimeTable.Time"/>
    public long Time => _time.Time;

    /// <summary>The index of this member's checkpoint, which only a state in memory stores. It is not replicated.</summary>
    public LogIndex InMemoryUpTo { get; set; }

    public ulong Digest => _tables.Aggregate(0UL, static (sum, table) => sum + table.Digest);

    public bool HasUrgentNews => Array.Exists(_tables, static table => table.HasUrgentNews);

    /// <inheritdoc cref="FeatureTable.HasDeferred"/>
    public bool HasDeferred => Array.Exists(_tables, static table => table.HasDeferred);

    public T Get<T>()
        where T : FeatureTable
    {
        foreach (FeatureTable table in _tables)
        {
            if (table is T found)
            {
                return found;
            }
        }

        throw new InvalidOperationException($"{typeof(T).Name} is not registered.");
    }

    /// <summary>Advances the time, and lets the table of the envelope decide. Null if the command is to be applied.</summary>
    public NotApplied? Admit(in CommandEnvelope envelope)
    {
        _time.Advance(envelope.Time ?? 0);
        foreach (FeatureTable table in _tables)
        {
            if (table.Kind == envelope.Kind)
            {
                return table.Admit(envelope, Time);
            }
        }

        return null;
    }

    public void Publish(EffectQueue effects, FeatureOptions options)
    {
        foreach (FeatureTable table in _tables)
        {
            table.Publish(effects, options);
        }
    }

    /// <summary>The content as it is now. Nothing is encoded yet, and that may happen on another thread.</summary>
    public SectionWriter Capture()
    {
        SectionWriter sections = new();
        Array.ForEach(_tables, table => table.Save(sections));
        return sections;
    }

    public List<SnapshotSection> Save() => Capture().ToList();

    /// <summary>The state is on disk: replaces the content with the records of that store, and keeps it there from now on.</summary>
    public void Open(IRecordStore records, LogIndex applied) => Array.ForEach(_tables, table => table.Open(records, applied));

    /// <inheritdoc cref="FeatureTable.MoveTo"/>
    public void MoveTo(IRecordStore records) => Array.ForEach(_tables, table => table.MoveTo(records));

    /// <summary>Writes what has changed, in the open batch.</summary>
    public void Flush() => Array.ForEach(_tables, static table => table.Flush());

    /// <inheritdoc cref="FeatureTable.WriteDeferred"/>
    public void WriteDeferred() => Array.ForEach(_tables, static table => table.WriteDeferred());

    /// <inheritdoc cref="FeatureTable.DeleteGarbage"/>
    public bool DeleteGarbage(int limit) => Array.Exists(_tables, table => table.DeleteGarbage(limit));

    /// <exception cref="InvalidDataException">A section is damaged.</exception>
    public void Load(List<SnapshotSection> sections, LogIndex snapshot)
    {
        SectionReader reader = new(sections);
        try
        {
            Array.ForEach(_tables, table => table.Load(reader, snapshot));
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            throw new InvalidDataException("the snapshot's timers, idempotency keys or readers are damaged", e);
        }
    }
}
