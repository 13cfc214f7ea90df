using System.Diagnostics;
using RaftActors.Journal.Storage;
using RaftActors.Storage;
using RaftActors.Threads;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Writes the log: a thread of its own takes everything that waits, writes and syncs it as one, and then answers all of it.
/// A write or sync that fails is final: nobody knows what the disk holds then, and a second sync would not tell.
/// </summary>
/// <remarks>
/// The exception is a write that fails for lack of a resource, before its sync. A part of it may be in the file, so it cannot be taken
/// back. It is postponed instead: its requests fail, and the same bytes are written again before anything else is.
/// </remarks>
internal sealed partial class LogWriter
{
    private readonly WalSettings _settings;
    private readonly IFileSystem _files;
    private readonly Action<LogLine> _report;
    private readonly SegmentFactory _factory;
    private readonly object _gate = new();
    private readonly ThreadSignal _work = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BatchBuffer _buffer = new();
    private readonly List<Request> _written = [];
    private readonly BlockWriter? _blocks;

    private List<Request> _queue = [];
    private List<Request> _taken = [];
    private int _unanswered;
    private bool _atWork = true;
    private bool _closing;
    private bool _unmarked;
    private long _restsSince;
    private JournalFullException? _full;
    private JournalException? _postponed;
    private JournalFailedException? _failure;
    private LogState _state = new();
    private Segment _active = null!;
    private IDisposable? _lock;
    private long _writes;
    private long _syncs;

    private LogWriter(WalSettings settings, IFileSystem files, Action<LogLine> report)
    {
        _settings = settings;
        _files = files;
        _report = report;
        _factory = new SegmentFactory(files, settings.Directory, settings, thread => thread.Start());
        _blocks = settings is { DirectIo: true, Fsync: not FsyncMode.Off } ? new BlockWriter() : null;
    }

    public long Writes => Volatile.Read(ref _writes);

    public long Syncs => Volatile.Read(ref _syncs);

    private JournalException? Refusal => _failure ?? _postponed;

    private bool WantsMark => _unmarked && _failure is null && _settings.IdleMark > TimeSpan.Zero;

    // Deletions must go through when nothing else does: they are what makes room.
    private int Reserve => Math.Min(256 * 1024, _settings.SegmentSize / 8);

    public static Task<WriteAheadLog> Start(WalSettings settings, IFileSystem files, Action<LogLine> report)
    {
        LogWriter writer = new(settings, files, report);
        TaskCompletionSource<WriteAheadLog> opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(() => writer.Run(opened)) { IsBackground = true, Name = "raft-wal-writer" }.Start();
        return opened.Task;
    }

    /// <summary>Why it takes no writes at the moment, or any more; null when it does.</summary>
    public JournalException? Trouble => Volatile.Read(ref _failure) ?? Volatile.Read(ref _postponed) ?? Volatile.Read(ref _full);

    public void Submit(Request request) => Submit([request]);

    /// <summary>The thread takes all of them at once.</summary>
    public void Submit(IReadOnlyList<Request> requests)
    {
        bool isClosed;
        bool wakes = false;
        lock (_gate)
        {
            isClosed = _closing;
            if (!isClosed)
            {
                _queue.AddRange(requests);
                _unanswered += requests.Count;

                // The thread looks for what has come before it rests.
                wakes = !_atWork;
            }
        }

        if (isClosed)
        {
            foreach (Request request in requests)
            {
                request.Fail(new JournalException($"The journal in {_settings.Directory} is closed."));
            }
        }
        else if (wakes)
        {
            _work.Set();
        }
    }

    /// <summary>Done when everything submitted before is answered.</summary>
    public Task BarrierAsync(string persistenceId)
    {
        lock (_gate)
        {
            if (_unanswered == 0 && _postponed is null)
            {
                return Task.CompletedTask;
            }
        }

        BarrierRequest barrier = new(persistenceId);
        Submit(barrier);
        return barrier.Done;
    }

    public Task CloseAsync()
    {
        lock (_gate)
        {
            _closing = true;
        }

        _work.Set();
        return _closed.Task;
    }

    private void Run(TaskCompletionSource<WriteAheadLog> opened)
    {
        try
        {
            Open();
            Rest();
            opened.SetResult(new WriteAheadLog(_state, this, _settings));
        }
        catch (Exception e)
        {
            LogReader.Close(_state);
            _blocks?.Dispose();
            _lock?.Dispose();
            _closed.SetResult();
            opened.SetException(e is JournalException ? e : new JournalException($"The journal in {_settings.Directory} cannot be opened: {e.Message}", e));
            return;
        }

        try
        {
            while (Take())
            {
                Process(_taken);
                Reclaim();
                Rest();
            }

            Mark(RecordFlags.Closed);
        }
        catch (Exception e)
        {
            FailTaken(e);
            Rest();
            while (Take())
            {
                Process(_taken);
                Rest();
            }
        }

        Close();
    }

    private bool Take()
    {
        while (true)
        {
            TimeSpan wait;
            lock (_gate)
            {
                wait = WaitForMark();
                if (_queue.Count > 0 || _closing || _reclaimAgain || wait == TimeSpan.Zero)
                {
                    _atWork = true;
                    (_queue, _taken) = (_taken, _queue);
                    return _taken.Count > 0 || !_closing;
                }
            }

            _work.Wait(wait);
        }
    }

    // Done with what was taken.
    private void Rest()
    {
        lock (_gate)
        {
            _unanswered -= _taken.Count;
            _taken.Clear();
            _atWork = false;
            _restsSince = Stopwatch.GetTimestamp();
        }
    }

    // None: the log has been idle for long enough. Endless: it ends with a mark, or gets none.
    private TimeSpan WaitForMark()
    {
        if (!WantsMark)
        {
            return Timeout.InfiniteTimeSpan;
        }

        TimeSpan left = _settings.IdleMark - Stopwatch.GetElapsedTime(_restsSince);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private void Process(List<Request> requests)
    {
        if (requests.Count == 0 && !_reclaimAgain)
        {
            Mark(RecordFlags.None);
            return;
        }

        if (_postponed is not null)
        {
            Flush();
        }

        foreach (Request request in requests)
        {
            switch (request)
            {
                case BarrierRequest:
                    break;
                case var _ when Refusal is { } refusal:
                    Refuse(request, refusal);
                    continue;
                case PurgeRequest purge:
                    BeginPurge(purge);
                    continue;
                case AppendRequest append when !Append(append):
                case DeleteRequest delete when !Delete(delete):
                    continue;
            }

            _written.Add(request);
        }

        Flush();
    }

    private bool Append(AppendRequest request)
    {
        StreamState stream = StreamOf(request.PersistenceId);
        stream.Accepted = Math.Max(stream.Accepted, stream.Highest);
        for (int at = 0; at < request.Writes.Count; at++)
        {
            EventToWrite[] write = request.Writes[at];
            if (write[0].SequenceNr <= stream.Accepted)
            {
                Refuse(request, new JournalException(
                    $"Event {write[0].SequenceNr} of [{request.PersistenceId}] is already there, up to {stream.Accepted}. " +
                    "Do two actors have the same persistence id?"));
                return false;
            }

            if (MakeRoom(request.PersistenceId, write) is { } why)
            {
                Refuse(request, why);
                return false;
            }

            for (int i = 0; i < write.Length; i++)
            {
                _buffer.AddEvent(request.PersistenceId, write[i], i < write.Length - 1 ? RecordFlags.Continues : RecordFlags.None);
            }

            stream.Accepted = write[^1].SequenceNr;
        }

        return true;
    }

    private bool Delete(DeleteRequest request)
    {
        StreamState stream = StreamOf(request.PersistenceId);
        stream.Accepted = Math.Max(stream.Accepted, stream.Highest);
        long to = Math.Min(request.To, stream.Accepted);
        if (to <= stream.DeletedTo)
        {
            return true;
        }

        int size = RecordFormat.StateLength + _buffer.NameSize(request.PersistenceId, fresh: true);
        if (MakeRoom(size, size, useReserve: true) is { } why)
        {
            Refuse(request, why);
            return false;
        }

        _buffer.AddState(RecordType.Delete, request.PersistenceId, stream.Accepted, to);
        _reclaim = true;
        return true;
    }

    private JournalException? MakeRoom(string persistenceId, ReadOnlySpan<EventToWrite> events)
    {
        long size = _buffer.Measure(persistenceId, events, fresh: false);
        return Fits(size, useReserve: false) && _buffer.Used + size <= Math.Max(_settings.MaxBatchBytes, size)
            ? null
            : MakeRoom(size, _buffer.Measure(persistenceId, events, fresh: true), useReserve: false);
    }

    /// <summary>Flushes and goes to the next segment where needed. Null, or why there is no room.</summary>
    private JournalException? MakeRoom(long size, long sizeInNewSegment, bool useReserve)
    {
        if (_buffer.Used > 0 && _buffer.Used + size > _settings.MaxBatchBytes)
        {
            Flush();
        }

        if (Refusal is null && !Fits(size, useReserve))
        {
            Flush();
            if (Refusal is null && !Fits(size, useReserve))
            {
                return Roll(sizeInNewSegment) ?? _failure;
            }
        }

        return Refusal;
    }

    private bool Fits(long size, bool useReserve) =>
        _active.End + (long)_buffer.Used + size <= _active.Header.Capacity - (useReserve ? 0 : Reserve);

    /// <summary>Goes to the next segment. When there is no room for one, nothing has happened and everything acknowledged stays.</summary>
    private JournalException? Roll(long size)
    {
        long needed = size + SegmentHeader.Length + Reserve;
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

            _reclaim = true;
            return null;
        }
        catch (JournalFailedException e)
        {
            Fail(e);
            return _failure;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            bool isNew = _full is null;
            string reason = StorageException.SaysNoSpace(e) ? "has no disk space for this write, so none of it was stored: the disk is full." : $"cannot create a new segment for this write, so none of it was stored: {e.Message}";
            JournalFullException full = new($"The journal in {_settings.Directory} {reason}", e);
            Volatile.Write(ref _full, full);
            if (isNew)
            {
                _report(LogLine.HasNoRoom(_settings.Directory, e.Message));
            }

            return full;
        }
    }

    private void Activate(Segment segment)
    {
        lock (_state.Sync)
        {
            _state.Segments.Add(segment.Number, segment);
            _active = segment;
        }

        _buffer.Use(segment);
    }

    private void Mark(RecordFlags flags)
    {
        if (Refusal is null && _unmarked && Fits(RecordFormat.MarkLength, useReserve: true))
        {
            _buffer.AddMark(flags);
            Flush();
        }

        _unmarked = false;
    }

    /// <summary>Writes and syncs what is in the buffer, then makes it visible and answers.</summary>
    private void Flush()
    {
        if (_buffer.Used > 0 && _failure is null)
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
                TakeIn();
            }
        }

        if (_postponed is null)
        {
            _buffer.Clear();
        }

        for (int i = 0; i < _written.Count; i++)
        {
            Request request = _written[i];
            if (Refusal is null || (request is BarrierRequest barrier && !IsPostponed(barrier.PersistenceId)))
            {
                request.Complete();
            }
            else
            {
                request.Fail(Refusal);
            }
        }

        _written.Clear();
    }

    // An actor that recovered now would not see events that are going to be stored.
    private bool IsPostponed(string persistenceId) =>
        _postponed is not null && _state.Streams.TryGetValue(persistenceId, out StreamState? stream) && stream.Accepted > stream.Highest;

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

    private void WriteDurably()
    {
        try
        {
            _factory.FinishCreation();
            if (_blocks is null || !_blocks.TryWrite(_active, _buffer.Pieces(), _buffer.Used))
            {
                _active.File.Write(_buffer.Pieces(), _active.End);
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

    private void TakeIn()
    {
        lock (_state.Sync)
        {
            _buffer.Visit((record, at) => _state.Apply(_active, record, _active.End + at));
            _active.End += _buffer.Used;
        }

        _unmarked = true;
        if (_active.End > _active.Header.Capacity / 2)
        {
            _factory.PrepareAhead();
        }
    }

    private void Fail(Exception cause)
    {
        _failure = cause as JournalFailedException ?? JournalFailedException.At(_settings.Directory, _active.Path, cause);
        _report(LogLine.Failed(_failure));
    }

    // A mistake of ours, not of the disk. Nothing may be written on top of it, and nobody left without an answer.
    private void FailTaken(Exception cause)
    {
        Fail(cause);
        _taken.ForEach(r => r.Fail(_failure!));
        _purge.End(_failure);
    }

    private static void Refuse(Request request, Exception why) => request.Fail(why);

    private StreamState StreamOf(string persistenceId)
    {
        lock (_state.Sync)
        {
            return _state.Stream(persistenceId);
        }
    }
}
