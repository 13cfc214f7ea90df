using RaftActors.Journal.Storage;

namespace RaftActors.Journal.Wal;

/// <summary>
/// The log as its users see it: requests go to the one writer thread, reads to the files. Any thread may call it.
/// </summary>
internal sealed class WriteAheadLog : IAsyncDisposable
{
    private const int ReadPage = 512;
    private const int ReadWindow = 256 * 1024;

    // Reading more than this of other streams' events costs more than another read.
    private const int MaxReadGap = 8 * 1024;

    private readonly LogState _state;
    private readonly LogWriter _writer;
    private readonly ReadThreads _replays;

    internal WriteAheadLog(LogState state, LogWriter writer, WalSettings settings)
    {
        _state = state;
        _writer = writer;
        _replays = new ReadThreads(settings.MaxConcurrentReplays);
    }

    /// <summary>How often the log was written and synced since it was opened.</summary>
    public long Writes => _writer.Writes;

    public long Syncs => _writer.Syncs;

    public int SegmentCount
    {
        get
        {
            lock (_state.Sync)
            {
                return _state.Segments.Count;
            }
        }
    }

    /// <summary>Opens or creates the log, on its writer's thread.</summary>
    /// <exception cref="JournalException">It cannot be opened; says why.</exception>
    public static Task<WriteAheadLog> OpenAsync(WalSettings settings, IFileSystem? files = null, Action<LogLine>? report = null) =>
        LogWriter.Start(settings, files ?? FileSystem.Instance, report ?? (_ => { }));

    /// <summary>Why it takes no writes at the moment, or any more; null when it does.</summary>
    public JournalException? Trouble => _writer.Trouble;

    /// <summary>Writes; the request is answered on the log's thread.</summary>
    public void Append(AppendRequest request) => _writer.Submit(request);

    /// <summary>Writes them with one sync, if they fit into one.</summary>
    public void Append(IReadOnlyList<Request> requests) => _writer.Submit(requests);

    /// <summary>Done when all of it is durable.</summary>
    public Task AppendAsync(string persistenceId, List<EventToWrite[]> writes)
    {
        AwaitedAppend request = new(persistenceId, writes);
        _writer.Submit(request);
        return request.Done;
    }

    /// <summary>Done when the events up to that number are forgotten for good.</summary>
    public Task DeleteAsync(string persistenceId, long to)
    {
        DeleteRequest request = new(persistenceId, to);
        _writer.Submit(request);
        return request.Done;
    }

    /// <summary>Writes all live events into new files, a segment at a time between other writes, and deletes the old files.</summary>
    public Task PurgeAsync()
    {
        PurgeRequest request = new();
        _writer.Submit(request);
        return request.Done;
    }

    /// <summary>The persistence ids that have events.</summary>
    public string[] PersistenceIds()
    {
        lock (_state.Sync)
        {
            return [.. _state.Streams.Values.Where(s => s.Events.Count > 0).Select(s => s.PersistenceId)];
        }
    }

    /// <summary>The highest number, after what was handed in before.</summary>
    public async Task<long> HighestAsync(string persistenceId)
    {
        await BarrierAsync(persistenceId).ConfigureAwait(false);
        return HighestWritten(persistenceId);
    }

    /// <summary>Completes when everything that was handed in before is written.</summary>
    public Task BarrierAsync(string persistenceId) => _writer.BarrierAsync(persistenceId);

    /// <summary>The highest number that is written.</summary>
    public long HighestWritten(string persistenceId)
    {
        lock (_state.Sync)
        {
            return _state.Streams.TryGetValue(persistenceId, out StreamState? stream) ? stream.Highest : 0;
        }
    }

    /// <summary>Reads the events from one number to another, at most so many.</summary>
    public Task ReadAsync(string persistenceId, long from, long to, long max, Action<StoredEvent> visit) =>
        ReadWhileAsync(persistenceId, from, to, max, e =>
        {
            visit(e);
            return true;
        });

    /// <summary>The same, until <paramref name="visit"/> returns false.</summary>
    public Task ReadWhileAsync(string persistenceId, long from, long to, long max, Func<StoredEvent, bool> visit) =>
        _replays.RunAsync(() => ReadPages(persistenceId, from, to, max, visit));

    public ValueTask DisposeAsync() => new(_writer.CloseAsync());

    private void ReadPages(string persistenceId, long from, long to, long max, Func<StoredEvent, bool> visit)
    {
        List<(long SequenceNr, RecordLocation Location)> page = [];
        byte[] window = [];
        long next = from;
        while (max > 0)
        {
            page.Clear();
            List<Segment> pinned = Pin(persistenceId, next, to, (int)Math.Min(max, ReadPage), page);
            try
            {
                if (!ReadAll(persistenceId, page, pinned, ref window, visit))
                {
                    return;
                }
            }
            finally
            {
                lock (_state.Sync)
                {
                    pinned.ForEach(s => s.Readers--);
                }
            }

            if (page.Count < Math.Min(max, ReadPage))
            {
                return;
            }

            max -= page.Count;
            next = page[^1].SequenceNr + 1;
        }
    }

    private List<Segment> Pin(string persistenceId, long from, long to, int most, List<(long SequenceNr, RecordLocation Location)> page)
    {
        List<Segment> pinned = [];
        lock (_state.Sync)
        {
            if (!_state.Streams.TryGetValue(persistenceId, out StreamState? stream))
            {
                return pinned;
            }

            stream.Events.Copy(from, to, most, page);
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

    private static bool ReadAll(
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
            if (location.Offset < windowStart || location.Offset + location.Length > windowStart + windowLength)
            {
                int wanted = WindowFor(page, i);
                if (window.Length < wanted)
                {
                    window = new byte[wanted];
                }

                windowStart = location.Offset;
                windowLength = segment.File.Read(window.AsSpan(0, wanted), windowStart);
            }

            int at = (int)(location.Offset - windowStart);
            ReadOnlySpan<byte> record = windowLength >= at + location.Length ? window.AsSpan(at, location.Length) : default;
            if (!RecordFormat.TryParse(record, segment.Salt, out int length) || length != location.Length
                || RecordFormat.TypeOf(record) != RecordType.Event || RecordFormat.SequenceNrOf(record) != number)
            {
                throw new JournalDamagedException(segment.Path, location.Offset, $"event {number} of [{persistenceId}] is not intact.");
            }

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

            StoredEvent stored = new(
                number, RecordFormat.SerializerOf(record), manifest, adapterManifest, writer, RecordFormat.TicksOf(record),
                RecordFormat.PayloadOf(record).ToArray());
            if (!visit(stored))
            {
                return false;
            }
        }

        return true;
    }

    // As far as the next events of the page lie close behind: one read for many.
    private static int WindowFor(List<(long SequenceNr, RecordLocation Location)> page, int first)
    {
        RecordLocation start = page[first].Location;
        int wanted = start.Length;
        for (int i = first + 1; i < page.Count; i++)
        {
            RecordLocation next = page[i].Location;
            long end = (long)next.Offset + next.Length - start.Offset;
            if (next.Segment != start.Segment || next.Offset < start.Offset || end > ReadWindow
                || next.Offset - start.Offset - wanted > MaxReadGap)
            {
                break;
            }

            wanted = Math.Max(wanted, (int)end);
        }

        return wanted;
    }
}
