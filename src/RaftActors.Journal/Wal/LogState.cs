namespace RaftActors.Journal.Wal;

/// <summary>What the log knows of one persistence id: where its events are, and its highest and deleted sequence numbers.</summary>
internal sealed class StreamState(string persistenceId)
{
    public string PersistenceId { get; } = persistenceId;

    /// <summary>The location in the segments of each durable event of this persistence id that is not deleted.</summary>
    public EventIndex Events { get; } = new();

    /// <summary>The highest durable sequence number of this persistence id. Deleting events does not lower it.</summary>
    public long Highest { get; set; }

    /// <summary>The sequence number up to which, inclusive, the events are durably deleted; 0 if none are.</summary>
    public long DeletedTo { get; set; }

    /// <summary>
    /// The number of the segment file with the latest record of <see cref="Highest"/>, this id's highest sequence number; 0 if there is
    /// none. Before that segment is dropped, the value is written again so that it survives, unless the id may be forgotten.
    /// </summary>
    public ulong HighestSegment { get; set; }

    /// <summary>
    /// The number of the segment file with the latest record of <see cref="DeletedTo"/>, up to which this id's events are deleted; 0 if
    /// there is none. Before that segment is dropped, the value is written again so that it survives, unless the id may be forgotten.
    /// </summary>
    public ulong DeletedSegment { get; set; }

    /// <summary>
    /// The highest sequence number that the writer has buffered, durable or not. The next event needs a higher one. Only the writer's
    /// thread uses it.
    /// </summary>
    public long Accepted { get; set; }

    /// <summary>
    /// True if this id is the log of a stream's member, and all its events are deleted, so that the id may be forgotten. Akka.Persistence
    /// keeps the highest number of an id for ever. A member does not need that, and a node would otherwise remember every tenant that it
    /// has ever held.
    /// </summary>
    /// <remarks>Events that wait for disk space count, although they are not stored yet.</remarks>
    public bool IsErased => DeletedTo >= Math.Max(Highest, Accepted) && PersistenceId.Split('-') is ["raft", "stream", _, "node", _];
}

/// <summary>One open file of the write-ahead log, with its position and usage. Records are appended only to the newest segment.</summary>
internal sealed class Segment(SegmentHeader header, string path, Storage.IStorageFile file)
{
    /// <summary>The file's first block, which never changes: the segment's number, capacity, salt and first record number.</summary>
    public SegmentHeader Header { get; } = header;

    /// <summary>The segment's position in the log, which also names its file. Consecutive segments have consecutive numbers.</summary>
    public ulong Number => Header.Number;

    public string Path { get; } = path;

    public Storage.IStorageFile File { get; } = file;

    /// <summary>
    /// The CRC state after this segment's random salt. Record checksums start from it, so that records from an earlier use of the file are
    /// invalid.
    /// </summary>
    public uint SaltState { get; } = RecordFormat.SaltState(header.Salt);

    /// <summary>
    /// The persistence ids, manifests and writers that this segment's name records define, indexed by the number that other records use for
    /// them. Number 0 is the empty string. Replays read the list under its own lock.
    /// </summary>
    public List<string> Names { get; } = [""];

    /// <summary>The file offset after the last durable record. In the active segment, the next write begins there.</summary>
    public int End { get; set; } = SegmentHeader.Length;

    /// <summary>
    /// The bytes of this segment's events that are neither deleted nor copied elsewhere. The segment can be dropped only at 0.
    /// </summary>
    public long LiveBytes { get; set; }

    /// <summary>The number of replays that have pinned this segment. Its file is not dropped while there is one.</summary>
    public int Readers { get; set; }
}

/// <summary>
/// The in-memory index of the log, rebuilt from the segments at each start. Only the writer's thread changes it, and other threads read it
/// under <see cref="Gate"/>.
/// </summary>
internal sealed class LogState
{
    /// <summary>
    /// The lock under which the writer adds records, segments and persistence ids, and under which other threads read them.
    /// </summary>
    public Lock Gate { get; } = new();

    /// <summary>The state of each persistence id that the log knows, by that id.</summary>
    public Dictionary<string, StreamState> Streams { get; } = new(StringComparer.Ordinal);

    /// <summary>The open segments by number, without a gap from <see cref="OldestSegment"/> to the active one.</summary>
    public Dictionary<ulong, Segment> Segments { get; } = [];

    /// <summary>
    /// The number of the last segment that the log has durably declared dead, that is without a live event; 0 if there is none. Segments up
    /// to it may be missing without that being damage.
    /// </summary>
    public ulong TrimmedTo { get; set; }

    /// <summary>The number of the oldest segment that has not been dropped.</summary>
    public ulong OldestSegment { get; set; }

    /// <summary>Returns the state of a persistence id, and creates an empty one if the id is new.</summary>
    public StreamState Stream(string persistenceId)
    {
        if (!Streams.TryGetValue(persistenceId, out StreamState? stream))
        {
            stream = new StreamState(persistenceId);
            Streams.Add(persistenceId, stream);
        }

        return stream;
    }

    /// <summary>
    /// Forgets the persistence ids of Raft members whose events are all deleted and whose deletion is in a dropped segment, so that their
    /// sequence numbers start again. Call it only when the removal of the dropped segments is durable: the next start would apply a
    /// deletion that it finds there to the new events.
    /// </summary>
    public void ForgetErased()
    {
        lock (Gate)
        {
            foreach (StreamState stream in Streams.Values.Where(s => s.DeletedSegment < OldestSegment && s.IsErased).ToArray())
            {
                Streams.Remove(stream.PersistenceId);
            }
        }
    }

    /// <summary>
    /// Returns the highest segment number up to which all segments have no live event, not counting the active one. That is one less than
    /// <see cref="OldestSegment"/> if the oldest segment is still needed. The segments up to the result can be dropped.
    /// </summary>
    public ulong LastDeadBefore(Segment active)
    {
        ulong last = OldestSegment - 1;
        while (last + 1 < active.Number && Segments[last + 1].LiveBytes == 0)
        {
            last++;
        }

        return last;
    }

    /// <summary>
    /// Returns whether the log has at least three segments, and more than <paramref name="ratio"/> of its written bytes are not live
    /// events. Copying live events to free old segments is then worth its cost.
    /// </summary>
    public bool HasGarbage(double ratio)
    {
        long used = 0;
        long live = 0;
        foreach (Segment segment in Segments.Values)
        {
            used += segment.End - SegmentHeader.Length;
            live += segment.LiveBytes;
        }

        return Segments.Count >= 3 && used - live > used * ratio;
    }

    /// <summary>
    /// Updates the index with a durable record, after a write or during recovery. An event's payload may be missing from
    /// <paramref name="record"/>.
    /// </summary>
    public void Apply(Segment segment, ReadOnlySpan<byte> record, int offset)
    {
        switch (RecordFormat.TypeOf(record))
        {
            case RecordType.Name:
                ApplyName(segment, record, offset);
                break;
            case RecordType.Event:
                ApplyEvent(segment, StreamOf(segment, record, offset), record, offset);
                break;
            case RecordType.Delete:
            case RecordType.Head:
                ApplySequenceNumbers(segment, StreamOf(segment, record, offset), record);
                break;
            case RecordType.Trim:
                TrimmedTo = Math.Max(TrimmedTo, RecordFormat.TrimmedToOf(record));
                break;
        }
    }

    /// <summary>Adds the name that a name record defines to its segment. Names must be numbered consecutively.</summary>
    private void ApplyName(Segment segment, ReadOnlySpan<byte> record, int offset)
    {
        if (RecordFormat.ReferenceOf(record) != (uint)segment.Names.Count)
        {
            throw new JournalDamagedException(segment.Path, offset, "a name is out of order.");
        }

        string name = RecordFormat.NameOf(record);

        // Every segment repeats the same names, so an existing string is reused.
        string shared = Streams.TryGetValue(name, out StreamState? known) ? known.PersistenceId : string.IsInterned(name) ?? name;
        lock (segment.Names)
        {
            segment.Names.Add(shared);
        }
    }

    /// <summary>Applies a delete or head record, which states a persistence id's highest and last deleted sequence numbers.</summary>
    private void ApplySequenceNumbers(Segment segment, StreamState stream, ReadOnlySpan<byte> record)
    {
        if (RecordFormat.HighestOf(record) >= stream.Highest)
        {
            stream.Highest = RecordFormat.HighestOf(record);
            stream.HighestSegment = segment.Number;
        }

        Delete(stream, RecordFormat.DeletedToOf(record), segment.Number);
    }

    /// <summary>
    /// Removes the events up to sequence number <paramref name="to"/> from the index, and notes the <paramref name="segment"/> that records
    /// this deletion. Does nothing if more is deleted already.
    /// </summary>
    private void Delete(StreamState stream, long to, ulong segment)
    {
        if (to < stream.DeletedTo)
        {
            return;
        }

        stream.DeletedTo = to;
        stream.DeletedSegment = segment;
        stream.Events.RemoveTo(to, SubtractLiveBytes);
    }

    /// <summary>
    /// Indexes an event record, unless the event is already deleted, and raises the highest sequence number. A copy of an event replaces
    /// the location of the original.
    /// </summary>
    private void ApplyEvent(Segment segment, StreamState stream, ReadOnlySpan<byte> record, int offset)
    {
        long number = RecordFormat.SequenceNrOf(record);
        if (number >= stream.Highest)
        {
            stream.Highest = number;
            stream.HighestSegment = segment.Number;
        }

        if (number <= stream.DeletedTo)
        {
            return;
        }

        int length = (int)RecordFormat.LengthOf(record);
        if (stream.Events.Set(number, new RecordLocation(segment.Number, offset, length)) is { } replaced)
        {
            SubtractLiveBytes(replaced);
        }

        segment.LiveBytes += RecordFormat.Padded(length);
    }

    /// <summary>Subtracts a deleted or copied event from the live bytes of its segment, if that segment is still open.</summary>
    private void SubtractLiveBytes(RecordLocation location)
    {
        if (Segments.TryGetValue(location.Segment, out Segment? segment))
        {
            segment.LiveBytes -= RecordFormat.Padded(location.Length);
        }
    }

    /// <summary>
    /// Returns the state of the persistence id that a record refers to by its name number. An unknown number means damage.
    /// </summary>
    private StreamState StreamOf(Segment segment, ReadOnlySpan<byte> record, int offset)
    {
        uint reference = RecordFormat.ReferenceOf(record);
        return reference < (uint)segment.Names.Count
            ? Stream(segment.Names[(int)reference])
            : throw new JournalDamagedException(segment.Path, offset, "a record refers to a name that the segment does not have.");
    }
}
