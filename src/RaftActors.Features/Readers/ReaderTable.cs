using System.Collections.Immutable;
using System.Text;
using RaftActors.Features.Commands;
using RaftActors.Features.Tables;

namespace RaftActors.Features.Readers;

/// <summary>The named readers of a stream, and what its log does not tell them: which entries took no effect, and the events.</summary>
/// <remarks>
/// Snapshot sections: 4 the readers, if there are any: count 4, then name and position 8 of each; 5 the <see cref="IneffectiveEntries"/>;
/// 9 and 10 the <see cref="EmittedEvents"/>. On disk, each reader is a record: <see cref="RecordKeys.Readers"/> and the name in UTF-8, with
/// the position 8 as its value. See also <see cref="IneffectiveRecords"/>.
/// </remarks>
internal sealed class ReaderTable : FeatureTable
{
    public const int MaxReaders = 256;

    private const byte ReadersSection = 4;
    private const byte IneffectiveSection = 5;

    // The declared readers that this member has seen with a position. One that is released later holds nothing.
    private readonly HashSet<string> _started = [];

    private ReaderState _published = ReaderState.Empty;
    private IRecordStore? _records;
    private IneffectiveRecords? _storedIneffective;

    // Null for a state machine that runs outside a member, whose events have no limit.
    private FeatureOptions? _options;

    /// <inheritdoc cref="ReaderState.Positions"/>
    public ImmutableSortedDictionary<string, long> Positions { get; private set; } = ReaderState.Empty.Positions;

    public IneffectiveEntries Ineffective { get; } = new();

    public EmittedEvents Events { get; } = new();

    public override EnvelopeKind Kind => EnvelopeKind.Reader;

    public override ulong Digest =>
        Positions.Aggregate(0UL, static (sum, reader) => sum + TableFormat.DigestOf(reader.Key, reader.Value, 0));

    public override bool HasUrgentNews => _published.Positions != Positions;

    /// <summary>The declared readers of a log that was never compacted, until they have stored their first position.</summary>
    private IEnumerable<string> Unstarted => _options is { DeclaredReaders: [_, ..] declared } && Ineffective.KnownAfter == LogIndex.Zero
        && _started.Count < declared.Count
            ? declared.Where(name => !_started.Contains(name) && !Positions.ContainsKey(name))
            : [];

    /// <summary>The positions after which events are kept.</summary>
    private ImmutableSortedDictionary<string, long> Holders => Unstarted.Aggregate(Positions, static (all, name) => all.Add(name, 0));

    public override NotApplied? Admit(in CommandEnvelope envelope, long time)
    {
        (string name, long position) = (envelope.Key, envelope.Number);
        if (position >= 0 && Positions.Count >= MaxReaders && !Positions.ContainsKey(name))
        {
            return new NotApplied.Invalid(
                $"the stream has {MaxReaders} named readers, which is the limit. Release one, such as "
                + $"'{Positions.MinBy(r => r.Value).Key}', which has the lowest position");
        }

        if (position < 0)
        {
            Positions = Positions.Remove(name);
            _records?.Delete(RecordKeys.Of(RecordKeys.Readers, name));
        }
        else
        {
            Positions = Positions.SetItem(name, position);
            _records?.PutNumbers(RecordKeys.Of(RecordKeys.Readers, name), [position]);
        }

        return new NotApplied.Recorded();
    }

    /// <summary>The log has been compacted up to this index.</summary>
    public void ForgetUpTo(LogIndex index)
    {
        Ineffective.ForgetUpTo(index);
        Events.ForgetUpTo(index);
    }

    public override void Publish(EffectQueue effects, FeatureOptions options)
    {
        bool isFirst = _options is null && options.DeclaredReaders.Count > 0;
        _options = options;
        if (_records is null)
        {
            Events.Trim(Holders, options);
        }

        if (_published.EventsAfter < Events.KnownAfter)
        {
            foreach ((string name, long position) in Positions.Where(r => r.Value >= _published.EventsAfter && r.Value < Events.KnownAfter))
            {
                EventLogLines.ReaderLeftBehind(effects, name, position, options.EventLimit(_records is not null));
            }
        }

        if (isFirst || _published.Positions != Positions || _published.Ineffective != Ineffective.View
            || _published.EventsAfter != Events.KnownAfter)
        {
            _started.UnionWith(options.DeclaredReaders.Where(Positions.ContainsKey));
            effects.Post(_published = new ReaderState(Positions, Ineffective.View, Events.KnownAfter) { Unstarted = [.. Unstarted] });
        }
    }

    public override void Save(SectionWriter sections)
    {
        if (Positions is { IsEmpty: false } positions)
        {
            sections.Write(ReadersSection, to => Write(to, positions));
        }

        sections.Write(IneffectiveSection, Ineffective.View.Write);
        Events.Save(sections, Holders, _options);
    }

    public override void Load(SectionReader sections, LogIndex snapshot)
    {
        (_records, Positions, Ineffective.Added) = (null, Positions.Clear(), null);
        BinaryReader? from = sections.Open(ReadersSection);
        for (int left = from?.ReadInt32() ?? 0; left > 0; left--)
        {
            Positions = Positions.Add(from!.ReadString(), from.ReadInt64());
        }

        Ineffective.Load(sections.Open(IneffectiveSection), snapshot);
        Events.Load(sections);
    }

    public override void Open(IRecordStore records, LogIndex applied)
    {
        (_records, Positions) = (records, Positions.Clear());
        foreach ((byte[] key, byte[] value) in records.All(RecordKeys.Readers))
        {
            Positions = Positions.SetItem(Encoding.UTF8.GetString(key.AsSpan(1)), records.NumberIn(value, 0));
        }

        _storedIneffective = IneffectiveRecords.Open(records, Ineffective, applied);
        Events.Open(records);
    }

    public override void MoveTo(IRecordStore records)
    {
        _records = records;
        foreach ((string name, long position) in Positions)
        {
            records.PutNumbers(RecordKeys.Of(RecordKeys.Readers, name), [position]);
        }

        IneffectiveView known = Ineffective.View;
        _storedIneffective = IneffectiveRecords.Open(records, Ineffective, known.KnownAfter);
        known.Within(known.KnownAfter.Next, new LogIndex(long.MaxValue)).ForEach(index => Ineffective.Add(new LogIndex(index)));
        Events.MoveTo(records);
    }

    public override void Flush()
    {
        _storedIneffective!.Flush();
        Events.Flush(Holders, _options);
    }

    public override bool DeleteGarbage(int limit) => Events.Trim(Holders, _options, limit);

    private static void Write(BinaryWriter to, ImmutableSortedDictionary<string, long> positions)
    {
        to.Write(positions.Count);
        foreach ((string name, long position) in positions)
        {
            to.Write(name);
            to.Write(position);
        }
    }
}
