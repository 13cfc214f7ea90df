using System.Diagnostics;
using RaftActors.Journal.Storage;
using RaftActors.Storage;
using RaftActors.Threads;

namespace RaftActors.Journal.Wal;

/// <summary>
/// The only writer of the write-ahead log. Its own thread takes all queued requests, writes and syncs them together (group commit), and
/// then answers them. A failed write or sync is final: the content of the disk is unknown then, and a second sync would not reveal it.
/// </summary>
/// <remarks>
/// The exception is a write that fails for lack of a resource, such as disk space, before its sync. A part of it may be in the file, so it
/// cannot be taken back. It is postponed instead: its requests fail, and the same bytes are written again before anything else is.
/// <para>
/// One long class, because one thread owns the buffer, the active segment and the failure state. Staging, flushing and postponing a write
/// each change all of them, in an order on which durability depends.
/// </para>
/// </remarks>
internal sealed partial class LogWriter
{
    private readonly WalSettings _settings;
    private readonly IFileSystem _files;

    /// <summary>Writes a line to the node's diagnostic log.</summary>
    private readonly Action<LogLine> _report;

    /// <summary>Creates the segment files, and recycles those that are dropped.</summary>
    private readonly SegmentFactory _factory;

    /// <summary>
    /// Guards what the writer's thread shares with submitting threads: <see cref="_queue"/>, <see cref="_unfinished"/>,
    /// <see cref="_isWorking"/> and <see cref="_isClosing"/>.
    /// </summary>
    private readonly object _gate = new();

    /// <summary>Wakes the idle writer thread when a request is submitted or the log is closed.</summary>
    private readonly ThreadSignal _wakeUp = new();

    /// <summary>Completes when the writer's thread has closed its files and released the directory, also after a failed opening.</summary>
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The encoded records that the next <see cref="Flush"/> writes to the active segment.</summary>
    private readonly BatchBuffer _buffer = new();

    /// <summary>
    /// The requests that the next <see cref="Flush"/> answers: their records, if they have any, are buffered but not durable yet.
    /// </summary>
    private readonly List<Request> _awaitingFlush = [];

    /// <summary>Writes with direct I/O, past the page cache. Null if the setting <c>direct-io</c> or <c>fsync</c> is off.</summary>
    private readonly BlockWriter? _blockWriter;

    /// <summary>The submitted requests that the writer's thread has not taken yet, oldest first. Guarded by <see cref="_gate"/>.</summary>
    private List<Request> _queue = [];

    /// <summary>
    /// The requests that the writer's thread is processing; empty while it is idle. It swaps this list with <see cref="_queue"/>.
    /// </summary>
    private List<Request> _taken = [];

    /// <summary>
    /// The number of requests that are queued or being processed. While it is 0, a reader has no earlier write to wait for, and needs no
    /// barrier request.
    /// </summary>
    private int _unfinished;

    /// <summary>
    /// False while the writer's thread is idle, so that <see cref="Submit(IReadOnlyList{Request})"/> has to wake it. True while the thread
    /// opens the log or processes requests: it then checks the queue again by itself.
    /// </summary>
    private bool _isWorking = true;

    /// <summary>Set once the log is being closed. New requests fail from then on, and the thread ends when the queue is empty.</summary>
    private bool _isClosing;

    /// <summary>
    /// True if records have been written since the last attempt to write a mark. A mark is a small record that proves the write before it
    /// complete, so that recovery does not cut off later damage as a torn write. One is written when the log idles or closes.
    /// </summary>
    private bool _hasUnmarkedWrite;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the writer's thread last became idle. When the setting <c>idle-mark</c> has passed
    /// since then, the thread writes a mark: a record that proves the last write complete.
    /// </summary>
    private long _idleSince;

    /// <summary>
    /// Why the last attempt to create a segment failed, usually a full disk; null once one succeeds. It is for health reports only: writes
    /// that fit into the active segment still go through.
    /// </summary>
    private JournalFullException? _full;

    /// <summary>
    /// Set while the buffer holds a write that failed for lack of a resource, such as disk space. New writes are refused with this
    /// exception until that write has been repeated successfully.
    /// </summary>
    private JournalException? _postponed;

    /// <summary>Set for good when a write or sync has failed, or the writer has crashed. All later writes are refused with it.</summary>
    private JournalFailedException? _failure;

    /// <summary>
    /// The in-memory index of the durable records, shared with readers. <see cref="Open"/> replaces it with what is on disk.
    /// </summary>
    private LogState _state = new();

    /// <summary>The newest segment, to which records are appended. Set when the log is opened.</summary>
    private Segment _active = null!;

    /// <summary>The lock on <see cref="LockFile"/>, held while the log is open, so that no other journal uses the directory.</summary>
    private IDisposable? _directoryLock;

    /// <summary>Backs <see cref="Writes"/>, the number of batches written. Only the writer's thread changes it.</summary>
    private long _writes;

    /// <summary>Backs <see cref="Syncs"/>, the number of batches synced. Only the writer's thread changes it.</summary>
    private long _syncs;

    /// <summary>Creates a writer that has not touched the disk yet; <see cref="Start"/> starts the thread that opens the log.</summary>
    private LogWriter(WalSettings settings, IFileSystem files, Action<LogLine> report)
    {
        _settings = settings;
        _files = files;
        _report = report;
        _factory = new SegmentFactory(files, settings.Directory, settings, thread => thread.Start());
        _blockWriter = settings is { DirectIo: true, Fsync: not FsyncMode.Off } ? new BlockWriter() : null;
    }

    /// <summary>The number of batches written to segments since the log was opened. Any thread may read it.</summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>The number of batches synced to the disk since the log was opened. Any thread may read it.</summary>
    public long Syncs => Volatile.Read(ref _syncs);

    /// <summary>
    /// The exception with which every write is refused now: a final failure, or else that of a write which lacked a resource, such as disk
    /// space, and has to be repeated first. Null if writes are accepted.
    /// </summary>
    private JournalException? Refusal => _failure ?? _postponed;

    /// <summary>
    /// True if a mark (a record that proves the last write complete) is to be written once the log has been idle for the setting
    /// <c>idle-mark</c>: the last write has no mark after it, the log has not failed, and the setting is not 0.
    /// </summary>
    private bool NeedsIdleMark => _hasUnmarkedWrite && _failure is null && _settings.IdleMark > TimeSpan.Zero;

    /// <summary>
    /// The bytes at the end of each segment that events may not use. They are kept for the records of deletions, which must go through on a
    /// full disk, because they are what frees space.
    /// </summary>
    private int ReservedBytes => Math.Min(256 * 1024, _settings.SegmentSize / 8);

    /// <summary>Starts the writer's thread, which opens the log. The task completes with the open log, or fails with the reason.</summary>
    public static Task<WriteAheadLog> Start(WalSettings settings, IFileSystem files, Action<LogLine> report)
    {
        LogWriter writer = new(settings, files, report);
        TaskCompletionSource<WriteAheadLog> opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(() => writer.Run(opened)) { IsBackground = true, Name = "raft-wal-writer" }.Start();
        return opened.Task;
    }

    /// <summary>
    /// Why the log fails writes: a final failure, a postponed write, or no space for a new segment. Null if the log is healthy. Any thread
    /// may read it.
    /// </summary>
    public JournalException? Trouble => Volatile.Read(ref _failure) ?? Volatile.Read(ref _postponed) ?? Volatile.Read(ref _full);

    /// <summary>Queues one request for the writer's thread, which answers it. Any thread may call this.</summary>
    public void Submit(Request request) => Submit([request]);

    /// <summary>
    /// Queues requests for the writer's thread, which takes all of them at once, so that they can share a sync. If the log is closed, they
    /// fail at once. Any thread may call this.
    /// </summary>
    public void Submit(IReadOnlyList<Request> requests)
    {
        bool isClosed;
        bool mustWake = false;
        lock (_gate)
        {
            isClosed = _isClosing;
            if (!isClosed)
            {
                _queue.AddRange(requests);
                _unfinished += requests.Count;

                // A working thread checks the queue again before it waits.
                mustWake = !_isWorking;
            }
        }

        if (isClosed)
        {
            foreach (Request request in requests)
            {
                request.Fail(new JournalException($"The journal in {_settings.Directory} is closed."));
            }
        }
        else if (mustWake)
        {
            _wakeUp.Set();
        }
    }

    /// <summary>
    /// Returns a task that completes when all writes and deletions submitted earlier have been answered, so that a read sees them. It fails
    /// while events of <paramref name="persistenceId"/> are in a postponed write: one that lacked a resource, such as disk space, and will
    /// be repeated.
    /// </summary>
    public Task BarrierAsync(string persistenceId)
    {
        lock (_gate)
        {
            if (_unfinished == 0 && _postponed is null)
            {
                return Task.CompletedTask;
            }
        }

        BarrierRequest barrier = new(persistenceId);
        Submit(barrier);
        return barrier.Done;
    }

    /// <summary>
    /// Refuses further requests, and returns a task that completes when the queued ones are answered and the files are closed.
    /// </summary>
    public Task CloseAsync()
    {
        lock (_gate)
        {
            _isClosing = true;
        }

        _wakeUp.Set();
        return _closed.Task;
    }

    /// <summary>The body of the writer's thread: opens the log, serves requests until the log is closed, and closes the files.</summary>
    private void Run(TaskCompletionSource<WriteAheadLog> opened)
    {
        if (TryOpen(opened))
        {
            ServeUntilClosing();
            Close();
        }
    }

    /// <summary>Opens the log and completes <paramref name="opened"/>. On failure, releases the files and returns false.</summary>
    private bool TryOpen(TaskCompletionSource<WriteAheadLog> opened)
    {
        try
        {
            Open();
            BecomeIdle();
            opened.SetResult(new WriteAheadLog(_state, this, _settings));
            return true;
        }
        catch (Exception e)
        {
            LogReader.Close(_state);
            _blockWriter?.Dispose();
            _directoryLock?.Dispose();
            _closed.SetResult();
            opened.SetException(
                e as JournalException ?? new JournalException($"The journal in {_settings.Directory} cannot be opened: {e.Message}", e));
            return false;
        }
    }

    /// <summary>
    /// Processes batches of requests, and reclaims disk space between them, until the log is closed. After an unexpected exception the log
    /// has failed, and the second loop refuses all further writes, so that no request is left without an answer.
    /// </summary>
    private void ServeUntilClosing()
    {
        try
        {
            while (WaitForWork())
            {
                Process(_taken);
                Reclaim();
                BecomeIdle();
            }

            WriteMark(RecordFlags.Closed);
        }
        catch (Exception e)
        {
            FailTaken(e);
            BecomeIdle();
            while (WaitForWork())
            {
                Process(_taken);
                BecomeIdle();
            }
        }
    }

    /// <summary>
    /// Blocks until there is work, and moves the queued requests to <see cref="_taken"/>. That list stays empty if the work is only to
    /// write the mark that proves the last write complete, or to reclaim more disk space.
    /// </summary>
    /// <returns>False if the log is closing and no request is left.</returns>
    private bool WaitForWork()
    {
        while (true)
        {
            TimeSpan wait;
            lock (_gate)
            {
                wait = TimeUntilMark();
                bool isMarkDue = wait == TimeSpan.Zero;
                if (_queue.Count > 0 || _isClosing || _hasMoreToReclaim || isMarkDue)
                {
                    _isWorking = true;
                    (_queue, _taken) = (_taken, _queue);
                    return _taken.Count > 0 || !_isClosing;
                }
            }

            _wakeUp.Wait(wait);
        }
    }

    /// <summary>Counts the taken requests as finished, and records that the writer's thread has to be woken for the next ones.</summary>
    private void BecomeIdle()
    {
        lock (_gate)
        {
            _unfinished -= _taken.Count;
            _taken.Clear();
            _isWorking = false;
            _idleSince = Stopwatch.GetTimestamp();
        }
    }

    /// <summary>
    /// Returns how long the idle thread may sleep before it writes a mark (a record that proves the last write complete): zero if the mark
    /// is due, infinite if none is needed.
    /// </summary>
    private TimeSpan TimeUntilMark()
    {
        if (!NeedsIdleMark)
        {
            return Timeout.InfiniteTimeSpan;
        }

        TimeSpan left = _settings.IdleMark - Stopwatch.GetElapsedTime(_idleSince);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    /// <summary>
    /// Handles one batch of requests: repeats a write that was postponed for lack of a resource, buffers the new records, and writes and
    /// syncs them together. If the thread woke with no request and no disk space to reclaim, it writes a mark instead: a record that proves
    /// the last write complete.
    /// </summary>
    private void Process(List<Request> requests)
    {
        if (requests.Count == 0 && !_hasMoreToReclaim)
        {
            WriteMark(RecordFlags.None);
            return;
        }

        if (_postponed is not null)
        {
            Flush();
        }

        foreach (Request request in requests)
        {
            if (Stage(request))
            {
                _awaitingFlush.Add(request);
            }
        }

        Flush();
    }

    /// <summary>Puts the records of one request into the buffer. A barrier has none, and only waits for the flush.</summary>
    /// <returns>True if the next flush is to answer the request. False if it has failed, or is a purge, which is answered later.</returns>
    private bool Stage(Request request)
    {
        if (request is BarrierRequest)
        {
            return true;
        }

        if (Refusal is { } refusal)
        {
            request.Fail(refusal);
            return false;
        }

        switch (request)
        {
            case PurgeRequest purge:
                BeginPurge(purge);
                return false;
            case AppendRequest append:
                return StageAppend(append);
            case DeleteRequest delete:
                return StageDelete(delete);
            default:
                return true;
        }
    }

    /// <summary>
    /// Puts the events of a request into the buffer, one atomic write after the other. All events of an atomic write but the last are
    /// flagged, so that recovery can drop an incomplete one.
    /// </summary>
    /// <returns>False if the request has been failed, because a sequence number is already taken or the events cannot be stored.</returns>
    private bool StageAppend(AppendRequest request)
    {
        StreamState stream = StreamOf(request.PersistenceId);
        stream.Accepted = Math.Max(stream.Accepted, stream.Highest);
        for (int at = 0; at < request.Writes.Count; at++)
        {
            EventToWrite[] write = request.Writes[at];
            if (write[0].SequenceNr <= stream.Accepted)
            {
                request.Fail(new JournalException(
                    $"Event {write[0].SequenceNr} of [{request.PersistenceId}] is already there, up to {stream.Accepted}. " +
                    "Do two actors have the same persistence id?"));
                return false;
            }

            if (EnsureSpace(request.PersistenceId, write) is { } failure)
            {
                request.Fail(failure);
                return false;
            }

            for (int i = 0; i < write.Length; i++)
            {
                bool isLast = i == write.Length - 1;
                _buffer.AddEvent(request.PersistenceId, write[i], isLast ? RecordFlags.None : RecordFlags.Continues);
            }

            stream.Accepted = write[^1].SequenceNr;
        }

        return true;
    }

    /// <summary>
    /// Puts a record into the buffer that deletes a persistence id's events up to the requested number, but not beyond its last event. Adds
    /// nothing if they are deleted already.
    /// </summary>
    /// <returns>False if the request has been failed, because the record cannot be stored.</returns>
    private bool StageDelete(DeleteRequest request)
    {
        StreamState stream = StreamOf(request.PersistenceId);
        stream.Accepted = Math.Max(stream.Accepted, stream.Highest);
        long to = Math.Min(request.To, stream.Accepted);
        if (to <= stream.DeletedTo)
        {
            return true;
        }

        int size = RecordFormat.StateLength + _buffer.NameSize(request.PersistenceId, inNewSegment: true);
        if (EnsureSpace(size, size, useReserve: true) is { } failure)
        {
            request.Fail(failure);
            return false;
        }

        _buffer.AddState(RecordType.Delete, request.PersistenceId, stream.Accepted, to);
        _isReclaimDue = true;
        return true;
    }

    /// <summary>
    /// Makes sure that one atomic write can be added to the buffer, by flushing or by starting a new segment if necessary.
    /// </summary>
    /// <returns>Null if the events can be added; otherwise the reason why not.</returns>
    private JournalException? EnsureSpace(string persistenceId, ReadOnlySpan<EventToWrite> events)
    {
        long size = _buffer.Measure(persistenceId, events, inNewSegment: false);
        bool fitsIntoBatch = _buffer.Length + size <= Math.Max(_settings.MaxBatchBytes, size);
        if (fitsIntoBatch && Fits(size, useReserve: false))
        {
            return null;
        }

        long sizeInNewSegment = _buffer.Measure(persistenceId, events, inNewSegment: true);
        return EnsureSpace(size, sizeInNewSegment, useReserve: false);
    }

    /// <summary>
    /// Makes sure that records can be added to the buffer: flushes it if the batch would exceed <c>max-batch-bytes</c>, and starts a new
    /// segment if the active one is too full.
    /// </summary>
    /// <param name="size">The bytes that the records take in the active segment.</param>
    /// <param name="sizeInNewSegment">The bytes that they take in a new segment, which also needs their name records.</param>
    /// <param name="useReserve">True if they may use the <see cref="ReservedBytes"/> at the end of the segment.</param>
    /// <returns>Null if the records can be added; otherwise the reason why not.</returns>
    private JournalException? EnsureSpace(long size, long sizeInNewSegment, bool useReserve)
    {
        if (_buffer.Length > 0 && _buffer.Length + size > _settings.MaxBatchBytes)
        {
            Flush();
        }

        if (Refusal is not null || Fits(size, useReserve))
        {
            return Refusal;
        }

        // The buffered records were encoded for the active segment, so they are written before it is left.
        Flush();
        if (Refusal is not null || Fits(size, useReserve))
        {
            return Refusal;
        }

        JournalException? rollFailure = RollSegment(sizeInNewSegment);
        return rollFailure ?? _failure;
    }

    /// <summary>
    /// Returns whether <paramref name="size"/> more bytes fit into the active segment after the buffered ones. The bytes that are reserved
    /// for deletions count as free only if <paramref name="useReserve"/> is true.
    /// </summary>
    private bool Fits(long size, bool useReserve) =>
        _active.End + (long)_buffer.Length + size <= _active.Header.Capacity - (useReserve ? 0 : ReservedBytes);

    /// <summary>
    /// Creates the next segment, large enough for <paramref name="size"/> bytes of records, and makes it the active one. If there is no
    /// disk space for it, nothing changes, and everything acknowledged stays.
    /// </summary>
    /// <returns>Null on success; otherwise the reason why there is no new segment.</returns>
    private JournalException? RollSegment(long size)
    {
        long needed = size + SegmentHeader.Length + ReservedBytes;
        long capacity = Math.Max(_factory.NextCapacity(), (needed + 4095) & ~4095L);
        if (capacity > WalSettings.LargestSegment)
        {
            return new JournalException($"A write of {size} bytes does not fit into a segment.");
        }

        try
        {
            Activate(_factory.Create(_active.Number + 1, _buffer.NextLsn, _state.TrimmedTo, (int)capacity, zeroed: false));
            if (_full is not null)
            {
                Volatile.Write(ref _full, null);
                _report(LogLine.HasRoomAgain(_settings.Directory));
            }

            _isReclaimDue = true;
            return null;
        }
        catch (JournalFailedException e)
        {
            Fail(e);
            return _failure;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return RecordNoSegment(e);
        }
    }

    /// <summary>
    /// Records in <see cref="_full"/> that a segment could not be created, and returns the exception for the write that needed it. Only the
    /// first of several such failures in a row is logged.
    /// </summary>
    private JournalFullException RecordNoSegment(Exception cause)
    {
        bool isFirst = _full is null;
        string reason = StorageException.SaysNoSpace(cause)
            ? "has no disk space for this write, so none of it was stored: the disk is full."
            : $"cannot create a new segment for this write, so none of it was stored: {cause.Message}";
        JournalFullException full = new($"The journal in {_settings.Directory} {reason}", cause);
        Volatile.Write(ref _full, full);
        if (isFirst)
        {
            _report(LogLine.HasNoRoom(_settings.Directory, cause.Message));
        }

        return full;
    }

    /// <summary>Adds a new segment to the log, and makes it the one that records are appended to.</summary>
    private void Activate(Segment segment)
    {
        lock (_state.Gate)
        {
            _state.Segments.Add(segment.Number, segment);
            _active = segment;
        }

        _buffer.SwitchTo(segment);
    }

    /// <summary>
    /// Writes a mark record after the last write, unless that has one, writes are being refused, or the segment has no space for it. The
    /// mark proves that the write was complete, so recovery reports later damage to it instead of cutting it off as a torn write.
    /// </summary>
    private void WriteMark(RecordFlags flags)
    {
        if (Refusal is null && _hasUnmarkedWrite && Fits(RecordFormat.MarkLength, useReserve: true))
        {
            _buffer.AddMark(flags);
            Flush();
        }

        _hasUnmarkedWrite = false;
    }

    /// <summary>
    /// Writes and syncs the buffered records, makes them visible to readers, and answers the requests that waited for that. If the write
    /// fails, so do the requests. A write that only lacked a resource, such as disk space, stays in the buffer for the next attempt.
    /// </summary>
    private void Flush()
    {
        if (_buffer.Length > 0 && _failure is null)
        {
            try
            {
                WriteDurably();
            }
            catch (Exception e)
            {
                Fail(e);
            }

            if (Refusal is null)
            {
                ApplyBuffer();
            }
        }

        if (_postponed is null)
        {
            _buffer.Clear();
        }

        AnswerFlushed();
    }

    /// <summary>Completes the requests that waited for the flush, or fails them if the write has failed or was postponed.</summary>
    private void AnswerFlushed()
    {
        for (int i = 0; i < _awaitingFlush.Count; i++)
        {
            Request request = _awaitingFlush[i];
            if (Refusal is { } refusal && !IsUnaffectedBarrier(request))
            {
                request.Fail(refusal);
            }
            else
            {
                request.Complete();
            }
        }

        _awaitingFlush.Clear();
    }

    /// <summary>
    /// Returns whether the request is a barrier (a reader's wait for earlier writes) that completes even while writes are refused, so that
    /// stored events can still be read. That holds unless a postponed write has events of the barrier's persistence id.
    /// </summary>
    private bool IsUnaffectedBarrier(Request request) => request is BarrierRequest barrier && !IsPostponed(barrier.PersistenceId);

    /// <summary>
    /// Returns whether events of this persistence id are in a postponed write: one that lacked a resource, such as disk space, and will be
    /// repeated. Its actor must not recover meanwhile, because it would miss events that are going to be stored.
    /// </summary>
    private bool IsPostponed(string persistenceId) =>
        _postponed is not null && _state.Streams.TryGetValue(persistenceId, out StreamState? stream) && stream.Accepted > stream.Highest;

    /// <summary>
    /// Keeps the buffered write for a later attempt, after it failed for lack of a resource, and refuses new writes until then. Large
    /// payloads are copied first, because their owners are about to be answered and may reuse them.
    /// </summary>
    private void Postpone(IOException shortage)
    {
        if (_postponed is null)
        {
            _buffer.CopyPayloads();
            _report(LogLine.WritePostponed(_settings.Directory, shortage.Message));
        }

        string message = $"The journal in {_settings.Directory} cannot complete a write, and refuses further writes until it can: ";
        Volatile.Write(ref _postponed, new JournalException(message + shortage.Message, shortage));
    }

    /// <summary>
    /// Writes the buffer to the end of the active segment, and syncs the file unless <c>fsync</c> is off. A write that lacks a resource is
    /// postponed and not synced. Any other failure throws, and is final.
    /// </summary>
    private void WriteDurably()
    {
        try
        {
            _factory.FinishCreation();
            bool wroteDirectly = _blockWriter is not null && _blockWriter.TryWrite(_active, _buffer.Slices(), _buffer.Length);
            if (!wroteDirectly)
            {
                _active.File.Write(_buffer.Slices(), _active.End);
            }
        }
        catch (IOException e) when (Shortages.IsAny(e))
        {
            Postpone(e);
            return;
        }

        if (_postponed is not null)
        {
            Volatile.Write(ref _postponed, null);
            _report(LogLine.WritesAgain(_settings.Directory));
        }

        Volatile.Write(ref _writes, _writes + 1);
        if (_settings.Fsync != FsyncMode.Off)
        {
            _active.File.Sync(_settings.Fsync == FsyncMode.Full);
            Volatile.Write(ref _syncs, _syncs + 1);
        }
    }

    /// <summary>
    /// Adds the records that have just become durable to the in-memory index, so that readers see them. Once the active segment is half
    /// full, it has the next segment's file prepared in the background.
    /// </summary>
    private void ApplyBuffer()
    {
        lock (_state.Gate)
        {
            _buffer.Visit((record, at) => _state.Apply(_active, record, _active.End + at));
            _active.End += _buffer.Length;
        }

        _hasUnmarkedWrite = true;
        if (_active.End > _active.Header.Capacity / 2)
        {
            _factory.PrepareAhead();
        }
    }

    /// <summary>Puts the log into its final failed state, in which it refuses all writes, and logs the cause.</summary>
    private void Fail(Exception cause)
    {
        _failure = cause as JournalFailedException ?? JournalFailedException.At(_settings.Directory, _active.Path, cause);
        _report(LogLine.Failed(_failure));
    }

    /// <summary>
    /// Handles an unexpected exception on the writer's thread, which is a bug and not a disk error. It fails the log, so that nothing is
    /// written on top of a wrong state, and fails all open requests, so that none is left without an answer.
    /// </summary>
    private void FailTaken(Exception cause)
    {
        Fail(cause);
        _taken.ForEach(r => r.Fail(_failure!));
        _purge.End(_failure);
    }

    /// <summary>
    /// Returns the state of a persistence id, and creates it if the id is new. It takes the lock that is shared with readers.
    /// </summary>
    private StreamState StreamOf(string persistenceId)
    {
        lock (_state.Gate)
        {
            return _state.Stream(persistenceId);
        }
    }
}
