namespace RaftActors.Journal.Wal;

/// <content>
/// How disk space is reclaimed: the oldest segments are dropped once all their events are deleted. If much of the log is deleted, the live
/// events of the oldest segment are first copied to the end.
/// </content>
internal sealed partial class LogWriter
{
    /// <summary>The purge requests that wait until the old segment files, with the bytes of deleted events, are gone.</summary>
    private readonly LogPurge _purge = new();

    /// <summary>
    /// True if a segment may have become droppable, as after a deletion or a new segment. <see cref="ReclaimNext"/> checks and resets it.
    /// </summary>
    private bool _isReclaimDue;

    /// <summary>True if reclaiming has more steps to take, so the writer's thread continues without waiting for a request.</summary>
    private bool _hasMoreToReclaim;

    /// <summary>
    /// A dropped segment whose file could not be deleted or recycled yet; null if there is none. No later segment may be dropped before it,
    /// because a log with a gap counts as damaged.
    /// </summary>
    private Segment? _undeletedSegment;

    /// <summary>
    /// Begins to erase the bytes of deleted events from the disk. It deletes the spare files, which are former segments, and starts a new
    /// segment. The request is answered when reclaiming has dropped all earlier segments.
    /// </summary>
    private void BeginPurge(PurgeRequest request)
    {
        Flush();
        JournalException? failure = Refusal;
        failure ??= _factory.DeleteSpares();
        failure ??= RollSegment(0);
        if (failure is not null)
        {
            request.Fail(failure);
            return;
        }

        _purge.Begin(request, upTo: _active.Number - 1);
    }

    /// <summary>
    /// Takes one step of reclaiming disk space after a batch of requests, and schedules another if a purge (a request to erase deleted
    /// events from the disk) is making progress. Otherwise a waiting purge is answered.
    /// </summary>
    private void Reclaim()
    {
        ulong before = _state.OldestSegment;
        ReclaimNext();
        if (_purge.Continues(before, _undeletedSegment?.Number ?? _state.OldestSegment, Trouble))
        {
            _isReclaimDue = true;
            _hasMoreToReclaim = true;
        }
    }

    /// <summary>
    /// Drops the oldest segments that hold no live event. If the oldest one still has some, they are first copied to the end of the log,
    /// but only during a purge (a request to erase deleted events) or when enough of the log is garbage. Does nothing unless reclaiming is
    /// due, or while the log refuses writes.
    /// </summary>
    private void ReclaimNext()
    {
        _hasMoreToReclaim = false;
        if (!_isReclaimDue || Refusal is not null)
        {
            return;
        }

        _isReclaimDue = false;
        ulong lastDead = _state.LastDeadBefore(_active);
        bool isOldestInUse = lastDead < _state.OldestSegment;
        if (isOldestInUse && (_purge.Includes(_state.OldestSegment) || _state.HasGarbage(_settings.RewriteGarbageRatio)))
        {
            // One segment at a time, so that queued writes get their turn in between.
            if (!Rewrite(_state.Segments[_state.OldestSegment]))
            {
                return;
            }

            lastDead = _state.LastDeadBefore(_active);
            _hasMoreToReclaim = lastDead >= _state.OldestSegment;
            _isReclaimDue = _hasMoreToReclaim;
        }

        bool needsTrimRecord = lastDead > _state.TrimmedTo && lastDead >= _state.OldestSegment;
        if (needsTrimRecord && !Trim(lastDead))
        {
            return;
        }

        DropTrimmed();
    }

    /// <summary>Copies the live events of a segment to the end of the log, so that the segment can be dropped.</summary>
    /// <returns>True if the copies are durable, and the segment has no live event left.</returns>
    private bool Rewrite(Segment segment)
    {
        IEnumerable<(string Id, EventToWrite Event)> live;
        try
        {
            live = LiveEvents.Read(segment, _state);
        }
        catch (Exception e) when (e is IOException)
        {
            _report(LogLine.SegmentUnreadable(segment.Path, e.Message));
            return false;
        }

        foreach ((string id, EventToWrite copy) in live)
        {
            if (EnsureSpace(id, [copy]) is not null)
            {
                break;
            }

            _buffer.AddEvent(id, copy, RecordFlags.Rewritten);
        }

        Flush();
        return Refusal is null && segment.LiveBytes == 0;
    }

    /// <summary>
    /// Writes a trim record, which declares the segments up to number <paramref name="to"/> dead, so that their files may be removed.
    /// Before that, it repeats each persistence id's highest and deleted sequence numbers if one of those segments holds their latest
    /// record.
    /// </summary>
    /// <returns>True if the trim record is durable.</returns>
    private bool Trim(ulong to)
    {
        foreach (StreamState stream in _state.Streams.Values)
        {
            bool losesHighest = stream.HighestSegment != 0 && stream.HighestSegment <= to;
            bool losesDeleted = stream.DeletedSegment != 0 && stream.DeletedSegment <= to;
            if ((!losesHighest && !losesDeleted) || stream.IsErased)
            {
                continue;
            }

            int size = RecordFormat.StateLength + _buffer.NameSize(stream.PersistenceId, inNewSegment: true);
            if (EnsureSpace(size, size, useReserve: true) is not null)
            {
                Flush();
                return false;
            }

            _buffer.AddState(RecordType.Head, stream.PersistenceId, stream.Highest, stream.DeletedTo);
        }

        if (EnsureSpace(RecordFormat.TrimLength, RecordFormat.TrimLength, useReserve: true) is not null)
        {
            Flush();
            return false;
        }

        _buffer.AddTrim(to);
        Flush();
        return Refusal is null;
    }

    /// <summary>
    /// Deletes or recycles the files of the segments that a durable trim record has declared dead, oldest first. It stops at one that is
    /// still being read. A failure is only logged, and is retried later.
    /// </summary>
    private void DropTrimmed()
    {
        bool dropped = false;
        try
        {
            if (_undeletedSegment is not null)
            {
                _factory.Recycle(_undeletedSegment, mayKeep: !_purge.Includes(_undeletedSegment.Number));
                _undeletedSegment = null;
                dropped = true;
            }

            while (_state.OldestSegment <= _state.TrimmedTo && _state.OldestSegment < _active.Number)
            {
                Segment segment;
                lock (_state.Gate)
                {
                    segment = _state.Segments[_state.OldestSegment];
                    if (segment.Readers > 0 || segment.LiveBytes != 0)
                    {
                        // A replay still reads this segment. The next reclaiming tries again.
                        _isReclaimDue = true;
                        break;
                    }

                    _state.Segments.Remove(segment.Number);
                    _state.OldestSegment++;
                }

                _undeletedSegment = segment;
                _factory.Recycle(segment, mayKeep: !_purge.Includes(segment.Number));
                _undeletedSegment = null;
                dropped = true;
            }

            if (dropped)
            {
                _factory.SyncDirectory();
                _state.ForgetErased();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The log says that the segments are dead; the next deletion that finds one tries again, and so does the next start.
            _report(LogLine.SegmentNotDropped(_settings.Directory, e.Message));
        }
    }
}
