using System.Collections.Immutable;
using RaftActors.Features.Tables;

namespace RaftActors.Features.Readers;

/// <summary>
/// The events of the applied commands that subscriptions can still reach. A replay emits them again, so a snapshot needs only those that
/// it covers. Like the log, each member keeps its own range, so they are no part of the state hash.
/// </summary>
/// <remarks>
/// The events of one command are consecutive blocks (<see cref="TableFormat"/>). Snapshot section 9, once there has been an event: the
/// index after which they are known 8, count 4, then for each command its index 8 and its events as a block. Section 10,
/// if there are <see cref="CommandEvents.Early"/> events: count 4, then index 8 and block likewise. For a state on disk,
/// see <see cref="EventsOnDisk"/>.
/// </remarks>
internal sealed class EmittedEvents
{
    private const byte Section = 9;
    private const byte EarlySection = 10;
    private const int Overhead = 48;
    private const int MinDeletions = 16;

    private IEventStorage _storage = new EventsInMemory();
    private long _bytes;
    private long _obsoleteUpTo;
    private long _trimmedUpTo;
    private int _added;

    /// <summary>They are complete after this index; null if there has never been one.</summary>
    public long? KnownAfter { get; private set; }

    public static byte[] Join(List<byte[]> events)
    {
        using MemoryStream bytes = new(events.Sum(static one => one.Length + 2));
        using BinaryWriter to = new(bytes);
        events.ForEach(to.WriteBlock);
        return bytes.ToArray();
    }

    public static IEnumerable<byte[]> Split(byte[] joined)
    {
        using BinaryReader from = new(new MemoryStream(joined, writable: false));
        while (from.BaseStream.Position < joined.Length)
        {
            yield return from.ReadBlock();
        }
    }

    public void Add(LogIndex index, byte[] events, byte[]? early = null)
    {
        KnownAfter ??= 0;
        CommandEvents command = new(index.Value, events, early);
        _storage.Add(command);
        _bytes += Overhead + command.Length;
        _added++;
    }

    /// <summary>Replaces the events of each command in memory with another form of them, or with none.</summary>
    public void Rewrite(Func<CommandEvents, CommandEvents?> formOf)
    {
        if (_storage is not EventsInMemory earlier)
        {
            return;
        }

        (_storage, _bytes) = (new EventsInMemory(), 0);
        foreach (CommandEvents command in earlier.After(0))
        {
            if (formOf(command) is { } left)
            {
                Add(new LogIndex(command.Index), left.Events, left.Early);
            }
        }
    }

    /// <summary>The commands after an index that have events, in order.</summary>
    public IEnumerable<CommandEvents> After(long index) => _storage.After(index);

    /// <summary>A copy of the events in memory, for another thread.</summary>
    public EmittedEvents Copy()
    {
        EmittedEvents copy = new() { KnownAfter = KnownAfter };
        Array.ForEach(((EventsInMemory)_storage).Capture(), copy._storage.Add);
        return copy;
    }

    /// <summary>Only named readers can still need the events up to this index.</summary>
    public void ForgetUpTo(LogIndex index) => _obsoleteUpTo = Math.Max(_obsoleteUpTo, index.Value);

    /// <summary>Drops what nobody needs, and then the oldest events while there are more than the options allow.</summary>
    /// <returns>True if it has stopped at <paramref name="maxCommands"/>.</returns>
    public bool Trim(ImmutableSortedDictionary<string, long> readers, FeatureOptions? options, int maxCommands = int.MaxValue)
    {
#if RAFT_MUTANTS
        readers = Protocol.Mutants.Active == Mutant.EventsIgnoreReaders ? readers.Clear() : readers;
#endif
        long limit = options?.EventLimit(_storage is EventsOnDisk) ?? long.MaxValue;
        if (KnownAfter is not { } known || (_obsoleteUpTo <= _trimmedUpTo && _bytes <= limit))
        {
            return false;
        }

        // A reader that has already lost events holds none.
        long upTo = readers.Values.Where(position => position >= known).Append(_obsoleteUpTo).Min();
        if (upTo <= _trimmedUpTo && _bytes <= limit)
        {
            return false;
        }

        List<long> dropped = [];
        foreach (CommandEvents command in _storage.After(known).TakeWhile(e => e.Index <= upTo || _bytes > limit).Take(maxCommands))
        {
            dropped.Add(command.Index);
            (KnownAfter, _bytes) = (command.Index, _bytes - Overhead - command.Length);
        }

        _storage.RemoveOldest(dropped);
        _trimmedUpTo = dropped.Count < maxCommands ? upTo : _trimmedUpTo;
        return dropped.Count == maxCommands;
    }

    /// <summary>
    /// Saves what readers hold and the log's reserve. With all events since the previous snapshot, snapshots would grow with their
    /// interval, which grows with their size. The rest is dropped now, so that the member promises no more than survives its restart.
    /// </summary>
    public void Save(SectionWriter sections, ImmutableSortedDictionary<string, long> readers, FeatureOptions? options)
    {
        EventsInMemory events = (EventsInMemory)_storage;
        ForgetUpTo(new LogIndex(events.IndexBeforeLast(options?.SnapshotReservedEntries ?? int.MaxValue)));
        Trim(readers, options);
        if (KnownAfter is { } known)
        {
            CommandEvents[] kept = events.Capture();
            sections.Write(Section, to => to.Write(known));
            Write(sections, Section, kept, static command => command.Events);
            if (Array.FindAll(kept, static command => command.Early is not null) is [_, ..] early)
            {
                Write(sections, EarlySection, early, static command => command.Early!);
            }
        }
    }

    public void Load(SectionReader sections)
    {
        BinaryReader? from = sections.Open(Section);
        Use(new EventsInMemory(), from?.ReadInt64(), 0);
        Dictionary<long, byte[]> early = Read(sections.Open(EarlySection)).ToDictionary();
        foreach ((long index, byte[] events) in Read(from))
        {
            Add(new LogIndex(index), events, early.GetValueOrDefault(index));
        }
    }

    public void Open(IRecordStore records)
    {
        EventsOnDisk stored = new(records);
        Use(stored, stored.KnownAfter, stored.Bytes);
    }

    public void MoveTo(IRecordStore records)
    {
        (IEventStorage inMemory, _storage, _added) = (_storage, new EventsOnDisk(records), 0);
        foreach (CommandEvents command in inMemory.After(0))
        {
            _storage.Add(command);
        }
    }

    /// <summary>Deletes somewhat more than the batch has added, so that no batch stalls on a backlog.</summary>
    public void Flush(ImmutableSortedDictionary<string, long> readers, FeatureOptions? options)
    {
        Trim(readers, options, MinDeletions + (2 * _added));
        ((EventsOnDisk)_storage).WriteSummary(KnownAfter, _bytes);
        _added = 0;
    }

    private static void Write(SectionWriter sections, byte section, CommandEvents[] commands, Func<CommandEvents, byte[]> eventsOf)
    {
        sections.Write(section, to => to.Write(commands.Length));
        sections.WriteEach(section, () => commands, (to, command) =>
        {
            to.Write(command.Index);
            to.WriteBlock(eventsOf(command));
        });
    }

    private static IEnumerable<(long Index, byte[] Events)> Read(BinaryReader? from)
    {
        for (int left = from?.ReadInt32() ?? 0; left > 0; left--)
        {
            yield return (from!.ReadInt64(), from.ReadBlock());
        }
    }

    private void Use(IEventStorage storage, long? knownAfter, long bytes) =>
        (_storage, KnownAfter, _bytes, _obsoleteUpTo, _trimmedUpTo) = (storage, knownAfter, bytes, 0, 0);
}
