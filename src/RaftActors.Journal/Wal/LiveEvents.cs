namespace RaftActors.Journal.Wal;

/// <summary>Finds the events of a segment that are neither deleted nor written again elsewhere. Only on the writer's thread.</summary>
internal static class LiveEvents
{
    /// <summary>Reads the whole segment before it returns.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static IEnumerable<(string Id, EventToWrite Event)> Read(Segment segment, LogState state)
    {
        byte[] content = new byte[segment.End];
        List<int> live = [];
        int read = segment.File.Read(content, 0);
        SegmentScanner.Scan(content.AsSpan(0, read), segment.Header, (record, offset) =>
        {
            if (RecordFormat.TypeOf(record) == RecordType.Event
                && state.Streams.TryGetValue(segment.Names[(int)RecordFormat.ReferenceOf(record)], out StreamState? stream)
                && stream.Events.Get(RecordFormat.SequenceNrOf(record)) is { } location
                && location.Segment == segment.Number && location.Offset == offset)
            {
                live.Add(offset);
            }
        });
        return live.Select(offset => EventAt(content, offset, segment.Names));
    }

    private static (string Id, EventToWrite Event) EventAt(byte[] content, int offset, List<string> names)
    {
        ReadOnlySpan<byte> record = content.AsSpan(offset, (int)RecordFormat.LengthOf(content.AsSpan(offset)));
        return (names[(int)RecordFormat.ReferenceOf(record)], new(
            RecordFormat.SequenceNrOf(record), RecordFormat.SerializerOf(record), names[(int)RecordFormat.ManifestOf(record)],
            names[(int)RecordFormat.AdapterManifestOf(record)], names[(int)RecordFormat.WriterOf(record)],
            RecordFormat.TicksOf(record), content.AsMemory(offset + RecordFormat.EventHeader, RecordFormat.PayloadOf(record).Length)));
    }
}
