using RaftActors.Journal.Storage;

namespace RaftActors.Journal.Wal;

/// <summary>
/// An open write-ahead log. Writes and deletions go to the one <see cref="LogWriter"/> thread, and reads go to the segment files on threads
/// of their own. Any thread may call it.
/// </summary>
internal sealed class WriteAheadLog : IAsyncDisposable
{
    /// <summary>The most events that a replay looks up in the index at a time, under the lock that it shares with the writer.</summary>
    private const int EventsPerPage = 512;

    /// <summary>
    /// The most bytes that a replay reads with one call to cover several events. A single larger event is still read whole.
    /// </summary>
    private const int MaxReadBytes = 256 * 1024;

    /// <summary>
    /// The largest gap in bytes between two wanted events that one read spans. Reading more of other streams' events costs more than a
    /// second read.
    /// </summary>
    private const int MaxReadGap = 8 * 1024;

    /// <summary>The in-memory index of segments and events. The writer changes it, so it is read under its lock.</summary>
    private readonly LogState _state;

    /// <summary>The one thread that carries out all appends, deletions and purges, in the order of their submission.</summary>
    private readonly LogWriter _writer;

    /// <summary>The threads on which replays read the files, at most <c>max-concurrent-replays</c> at a time.</summary>
    private readonly ReadThreads _replays;

    /// <summary>Called by the <see cref="LogWriter"/> when it has opened the log. Others use <see cref="OpenAsync"/>.</summary>
    internal WriteAheadLog(LogState state, LogWriter writer, WalSettings settings)
    {
        _state = state;
        _writer = writer;
        _replays = new ReadThreads(settings.MaxConcurrentReplays);
    }

    /// <summary>The number of batches written to segments since the log was opened.</summary>
    public long Writes => _writer.Writes;

    /// <summary>The number of batches synced to the disk since the log was opened.</summary>
    public long Syncs => _writer.Syncs;

    /// <summary>The number of segments that the log has now, including the active one.</summary>
    public int SegmentCount
    {
        get
        {
            lock (_state.Gate)
            {
                return _state.Segments.Count;
            }
        }
    }

    /// <summary>Opens or creates the log, on its writer's thread.</summary>
    /// <exception cref="JournalException">The log cannot be opened; the message says why.</exception>
    public static Task<WriteAheadLog> OpenAsync(WalSettings settings, IFileSystem? files = null, Action<LogLine>? report = null) =>
        LogWriter.Start(settings, files ?? FileSystem.Instance, report ?? (_ => { }));

    /// <summary>Why the log fails writes, for now or for good; null if it is healthy.</summary>
    public JournalException? Trouble => _writer.Trouble;

    /// <summary>
    /// Queues an append, and returns at once. The request is answered on the writer's thread, when it is durable or has failed.
    /// </summary>
    public void Append(AppendRequest request) => _writer.Submit(request);

    /// <summary>
    /// Queues several requests together, so that they share one sync if they fit into one batch. Each gets its own answer.
    /// </summary>
    public void Append(IReadOnlyList<Request> requests) => _writer.Submit(requests);

    /// <summary>Appends atomic writes of one persistence id. The task completes when all of them are durable.</summary>
    public Task AppendAsync(string persistenceId, List<EventToWrite[]> writes)
    {
        AwaitedAppend request = new(persistenceId, writes);
        _writer.Submit(request);
        return request.Done;
    }

    /// <summary>
    /// Deletes a persistence id's events up to sequence number <paramref name="to"/>. The task completes when the deletion is durable.
    /// </summary>
    public Task DeleteAsync(string persistenceId, long to)
    {
        DeleteRequest request = new(persistenceId, to);
        _writer.Submit(request);
        return request.Done;
    }

    /// <summary>
    /// Erases the bytes of deleted events from the disk: copies all live events into new files, a segment at a time between other writes,
    /// and deletes the old files.
    /// </summary>
    public Task PurgeAsync()
    {
        PurgeRequest request = new();
        _writer.Submit(request);
        return request.Done;
    }

    /// <summary>Returns the persistence ids that have at least one event that is not deleted.</summary>
    public string[] PersistenceIds()
    {
        lock (_state.Gate)
        {
            return [.. _state.Streams.Values.Where(s => s.Events.Count > 0).Select(s => s.PersistenceId)];
        }
    }

    /// <summary>
    /// Returns the highest sequence number of a persistence id, or 0, after the writes that were submitted earlier have ended.
    /// </summary>
    public async Task<long> HighestAsync(string persistenceId)
    {
        await BarrierAsync(persistenceId).ConfigureAwait(false);
        return HighestWritten(persistenceId);
    }

    /// <summary>
    /// Returns a task that completes when the writes submitted earlier have ended, so that a read sees them. It fails while a write of
    /// <paramref name="persistenceId"/> is postponed, as for lack of disk space.
    /// </summary>
    public Task BarrierAsync(string persistenceId) => _writer.BarrierAsync(persistenceId);

    /// <summary>
    /// Returns the highest durable sequence number of a persistence id, even if that event is deleted; 0 for an unknown id. It does not
    /// wait for queued writes.
    /// </summary>
    public long HighestWritten(string persistenceId)
    {
        lock (_state.Gate)
        {
            return _state.Streams.TryGetValue(persistenceId, out StreamState? stream) ? stream.Highest : 0;
        }
    }

    /// <summary>
    /// Passes the events from sequence number <paramref name="from"/> through <paramref name="to"/>, at most <paramref name="max"/> of
    /// them, to <paramref name="visit"/>, in order, on a replay thread.
    /// </summary>
    public Task ReadAsync(string persistenceId, long from, long to, long max, Action<StoredEvent> visit) =>
        ReadWhileAsync(persistenceId, from, to, max, e =>
        {
            visit(e);
            return true;
        });

    /// <summary>
    /// Passes the events from sequence number <paramref name="from"/> through <paramref name="to"/>, at most <paramref name="max"/> of
    /// them, to <paramref name="visit"/>, in order, on a replay thread. It stops early when <paramref name="visit"/> returns false.
    /// </summary>
    public Task ReadWhileAsync(string persistenceId, long from, long to, long max, Func<StoredEvent, bool> visit) =>
        _replays.RunAsync(() => ReadPages(persistenceId, from, to, max, visit));

    /// <summary>Finishes the queued requests, closes the files, and unlocks the directory.</summary>
    public ValueTask DisposeAsync() => new(_writer.CloseAsync());

    /// <summary>
    /// Reads a range of events page by page, until it ends or <paramref name="visit"/> returns false. A page's segments are pinned while it
    /// is read, so that the writer does not drop their files.
    /// </summary>
    private void ReadPages(string persistenceId, long from, long to, long max, Func<StoredEvent, bool> visit)
    {
        List<(long SequenceNr, RecordLocation Location)> page = [];
        byte[] window = [];
        long next = from;
        while (max > 0)
        {
            page.Clear();
            List<Segment> pinned = PinPage(persistenceId, next, to, (int)Math.Min(max, EventsPerPage), page);
            try
            {
                if (!ReadPage(persistenceId, page, pinned, ref window, visit))
                {
                    return;
                }
            }
            finally
            {
                lock (_state.Gate)
                {
                    pinned.ForEach(s => s.Readers--);
                }
            }

            if (page.Count < Math.Min(max, EventsPerPage))
            {
                return;
            }

            max -= page.Count;
            next = page[^1].SequenceNr + 1;
        }
    }

    /// <summary>
    /// Adds the locations of up to <paramref name="maxEvents"/> events of a range to <paramref name="page"/>, and pins their segments, so
    /// that the writer does not drop those files.
    /// </summary>
    /// <returns>
    /// The pinned segments, in the order of the events. The caller decrements <see cref="Segment.Readers"/> of each afterwards.
    /// </returns>
    private List<Segment> PinPage(
        string persistenceId, long from, long to, int maxEvents, List<(long SequenceNr, RecordLocation Location)> page)
    {
        List<Segment> pinned = [];
        lock (_state.Gate)
        {
            if (!_state.Streams.TryGetValue(persistenceId, out StreamState? stream))
            {
                return pinned;
            }

            stream.Events.Copy(from, to, maxEvents, page);
            foreach ((_, RecordLocation location) in page)
            {
                if (pinned.Count == 0 || pinned[^1].Number != location.Segment)
                {
                    Segment segment = _state.Segments[location.Segment];
                    segment.Readers++;
                    pinned.Add(segment);
                }
            }
        }

        return pinned;
    }

    /// <summary>
    /// Reads and verifies the events of one page from its pinned segments, and passes each to <paramref name="visit"/>. Neighbouring events
    /// are fetched with one read into <paramref name="window"/>, a buffer that grows as needed.
    /// </summary>
    /// <returns>False if <paramref name="visit"/> has asked to stop.</returns>
    /// <exception cref="JournalDamagedException">An event is not intact.</exception>
    private static bool ReadPage(
        string persistenceId,
        List<(long SequenceNr, RecordLocation Location)> page,
        List<Segment> pinned,
        ref byte[] window,
        Func<StoredEvent, bool> visit)
    {
        int segmentAt = 0;
        long windowStart = 0;
        int windowLength = 0;
        for (int i = 0; i < page.Count; i++)
        {
            (long number, RecordLocation location) = page[i];
            if (pinned[segmentAt].Number != location.Segment)
            {
                segmentAt++;
                windowLength = 0;
            }

            Segment segment = pinned[segmentAt];
            bool isInWindow = location.Offset >= windowStart && location.Offset + location.Length <= windowStart + windowLength;
            if (!isInWindow)
            {
                int wanted = ReadLengthFor(page, i);
                if (window.Length < wanted)
                {
                    window = new byte[wanted];
                }

                windowStart = location.Offset;
                windowLength = segment.File.Read(window.AsSpan(0, wanted), windowStart);
            }

            int at = (int)(location.Offset - windowStart);
            ReadOnlySpan<byte> record = windowLength >= at + location.Length ? window.AsSpan(at, location.Length) : default;
            if (!IsIntactEvent(record, segment, location.Length, number))
            {
                throw new JournalDamagedException(segment.Path, location.Offset, $"event {number} of [{persistenceId}] is not intact.");
            }

            if (!visit(DecodeEvent(record, segment, number)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns whether the bytes are an event with a valid checksum, and the length and number that the index expects.</summary>
    private static bool IsIntactEvent(ReadOnlySpan<byte> record, Segment segment, int expectedLength, long sequenceNr) =>
        RecordFormat.TryParse(record, segment.SaltState, out int length)
        && length == expectedLength
        && RecordFormat.TypeOf(record) == RecordType.Event
        && RecordFormat.SequenceNrOf(record) == sequenceNr;

    /// <summary>Copies an event out of its verified record, and resolves its name numbers with the segment's names.</summary>
    private static StoredEvent DecodeEvent(ReadOnlySpan<byte> record, Segment segment, long sequenceNr)
    {
        List<string> names = segment.Names;
        string manifest;
        string adapterManifest;
        string writer;
        lock (names)
        {
            manifest = names[(int)RecordFormat.ManifestOf(record)];
            adapterManifest = names[(int)RecordFormat.AdapterManifestOf(record)];
            writer = names[(int)RecordFormat.WriterOf(record)];
        }

        return new StoredEvent(
            sequenceNr, RecordFormat.SerializerOf(record), manifest, adapterManifest, writer, RecordFormat.TicksOf(record),
            RecordFormat.PayloadOf(record).ToArray());
    }

    /// <summary>
    /// Returns how many bytes to read from the start of the page's event at index <paramref name="first"/>, so that one read also covers
    /// the next events that are close to it in the same segment.
    /// </summary>
    private static int ReadLengthFor(List<(long SequenceNr, RecordLocation Location)> page, int first)
    {
        RecordLocation start = page[first].Location;
        int wanted = start.Length;
        for (int i = first + 1; i < page.Count; i++)
        {
            RecordLocation next = page[i].Location;
            long end = (long)next.Offset + next.Length - start.Offset;
            bool isLaterInSegment = next.Segment == start.Segment && next.Offset >= start.Offset;
            int gap = next.Offset - start.Offset - wanted;
            if (!isLaterInSegment || end > MaxReadBytes || gap > MaxReadGap)
            {
                break;
            }

            wanted = Math.Max(wanted, (int)end);
        }

        return wanted;
    }
}
