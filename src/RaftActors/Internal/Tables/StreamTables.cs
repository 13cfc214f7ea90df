using System.Collections.Immutable;
using System.Runtime.InteropServices;
using RaftActors.Configuration;
using RaftActors.Internal.Snapshots;

namespace RaftActors.Internal.Tables;

/// <summary>
/// The replicated state that the runtime keeps beside a typed state machine. It belongs to the state machine's actor; other threads may
/// use <see cref="Status"/>, <see cref="Readers"/> and <see cref="Ineffective"/>.
/// </summary>
/// <remarks>
/// Snapshot sections: 3 the time 8, the <see cref="TimerTable"/> and the <see cref="IdempotencyTable"/>; 4 the readers: count 4, then
/// name and position 8 of each; 5 the <see cref="IneffectiveEntries"/>; 6 the outlines of the keys' commands. All but 5 are left out
/// while unused.
/// </remarks>
internal sealed class StreamTables
{
    public const int MaxReaders = 256;

    private const byte TimeSection = 3;
    private const byte ReadersSection = 4;
    private const byte IneffectiveSection = 5;
    private const byte OutlinesSection = 6;

    private static readonly ImmutableSortedDictionary<string, long> NoReaders =
        ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    private volatile ImmutableSortedDictionary<string, long> _readers = NoReaders;
    private volatile TableStatus? _status;
    private bool _hasChanged;

    /// <summary>UTC ticks; 0 until an entry has been stamped.</summary>
    public long Time { get; private set; }

    public TimerTable Timers { get; private set; } = new();

    public IdempotencyTable Keys { get; private set; } = new();

    public IneffectiveEntries Ineffective { get; } = new();

    /// <summary>The index after which each named reader needs the log.</summary>
    public ImmutableSortedDictionary<string, long> Readers
    {
        get => _readers;
        set => _readers = value;
    }

    /// <summary>Null until an entry has been stamped. Published before the node learns that the entry is applied.</summary>
    public TableStatus? Status => _status;

    public ulong Digest => _readers.Aggregate(
        (ulong)Time + Timers.Digest + Keys.Digest, static (sum, reader) => sum + TableFormat.DigestOf(reader.Key, reader.Value, 0));

    /// <summary>An entry with this stamp is being applied, and may change timers and keys.</summary>
    public long Advance(long stamp)
    {
        _hasChanged = true;
        return Time = Math.Max(Time, stamp);
    }

    public void Publish(StreamSettings settings)
    {
        if (_hasChanged)
        {
            _hasChanged = false;
            _status = new(Time, Timers.NextDue, Timers.Bytes >= settings.MaxTimerBytes, Keys.BlockedBy(settings.MaxIdempotencyBytes));
        }
    }

    public List<SnapshotSection> Save()
    {
        List<SnapshotSection> sections = [];
        if (Time != 0)
        {
            Add(TimeSection, to =>
            {
                to.Write(Time);
                Timers.Write(to);
                Keys.Write(to);
            });
        }

        if (!_readers.IsEmpty)
        {
            Add(ReadersSection, WriteReaders);
        }

        Add(IneffectiveSection, Ineffective.Write);
        if (Keys.HasOutlines)
        {
            Add(OutlinesSection, Keys.WriteOutlines);
        }

        return sections;

        void Add(byte kind, Action<BinaryWriter> write)
        {
            using MemoryStream bytes = new();
            using BinaryWriter to = new(bytes);
            write(to);
            sections.Add(new(kind, bytes.GetBuffer().AsMemory(0, (int)bytes.Length)));
        }
    }

    /// <exception cref="SnapshotUnusableException">A section is damaged.</exception>
    public void Load(List<SnapshotSection> sections, LogIndex snapshot)
    {
        using BinaryReader? time = Open(TimeSection), readers = Open(ReadersSection), ineffective = Open(IneffectiveSection);
        using BinaryReader? outlines = Open(OutlinesSection);
        try
        {
            (Time, Timers, Keys) = time is null
                ? (0, new TimerTable(), new IdempotencyTable())
                : (time.ReadInt64(), TimerTable.Read(time), IdempotencyTable.Read(time, outlines));
            _readers = readers is null ? NoReaders : ReadReaders(readers);
            Ineffective.Load(ineffective, snapshot);
            _hasChanged = Time != 0;
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            throw new SnapshotUnusableException("the snapshot's timers, idempotency keys or readers are damaged", e);
        }

        BinaryReader? Open(byte kind) =>
            sections.Find(s => s.Kind == kind) is { } section && MemoryMarshal.TryGetArray(section.Bytes, out ArraySegment<byte> bytes)
                ? new BinaryReader(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false))
                : null;
    }

    private static ImmutableSortedDictionary<string, long> ReadReaders(BinaryReader from)
    {
        ImmutableSortedDictionary<string, long> readers = NoReaders;
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            readers = readers.Add(from.ReadString(), from.ReadInt64());
        }

        return readers;
    }

    private void WriteReaders(BinaryWriter to)
    {
        to.Write(_readers.Count);
        foreach ((string name, long position) in _readers)
        {
            to.Write(name);
            to.Write(position);
        }
    }
}
