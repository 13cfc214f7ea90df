namespace RaftActors.Journal.Wal;

/// <content>How space comes back: the oldest segments go when nothing in them is live; few live events are written again at the end.</content>
internal sealed partial class LogWriter
{
    private readonly LogPurge _purge = new();
    private bool _reclaim;
    private bool _reclaimAgain;

    // Dead, and its file would not go. No later one may go before it: a log with a gap is a damaged one.
    private Segment? _stuck;

    /// <summary>All segments so far are to go, and so are the spare files, which are former segments.</summary>
    private void BeginPurge(PurgeRequest request)
    {
        Flush();
        if ((Refusal ?? _factory.DeleteSpares() ?? Roll(0)) is { } why)
        {
            request.Fail(why);
            return;
        }

        _purge.Begin(request, upTo: _active.Number - 1);
    }

    private void Reclaim()
    {
        ulong before = _state.OldestSegment;
        ReclaimNext();
        if (_purge.Continues(before, _stuck?.Number ?? _state.OldestSegment, Trouble))
        {
            _reclaim = _reclaimAgain = true;
        }
    }

    private void ReclaimNext()
    {
        _reclaimAgain = false;
        if (!_reclaim || Refusal is not null)
        {
            return;
        }

        _reclaim = false;
        ulong dead = _state.LastDeadBefore(_active);
        if (dead < _state.OldestSegment && (_purge.Includes(_state.OldestSegment) || _state.HasGarbage(_settings.RewriteGarbageRatio)))
        {
            // One segment at a time: those who wait to write have their turn in between.
            if (!Rewrite(_state.Segments[_state.OldestSegment]))
            {
                return;
            }

            dead = _state.LastDeadBefore(_active);
            _reclaim = _reclaimAgain = dead >= _state.OldestSegment;
        }

        if (dead > _state.TrimmedTo && dead >= _state.OldestSegment && !Trim(dead))
        {
            return;
        }

        DropTrimmed();
    }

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
            if (MakeRoom(id, [copy]) is not null)
            {
                break;
            }

            _buffer.AddEvent(id, copy, RecordFlags.Rewritten);
        }

        Flush();
        return Refusal is null && segment.Live == 0;
    }

    /// <summary>Says what only the dying segments say once more, and then that they are dead.</summary>
    private bool Trim(ulong to)
    {
        foreach (StreamState stream in _state.Streams.Values)
        {
            bool saysHighest = stream.HighestSegment != 0 && stream.HighestSegment <= to;
            bool saysDeleted = stream.DeletedSegment != 0 && stream.DeletedSegment <= to;
            if ((!saysHighest && !saysDeleted) || stream.IsErased)
            {
                continue;
            }

            int size = RecordFormat.StateLength + _buffer.NameSize(stream.PersistenceId, fresh: true);
            if (MakeRoom(size, size, useReserve: true) is not null)
            {
                Flush();
                return false;
            }

            _buffer.AddState(RecordType.Head, stream.PersistenceId, stream.Highest, stream.DeletedTo);
        }

        if (MakeRoom(RecordFormat.TrimLength, RecordFormat.TrimLength, useReserve: true) is not null)
        {
            Flush();
            return false;
        }

        _buffer.AddTrim(to);
        Flush();
        return Refusal is null;
    }

    private void DropTrimmed()
    {
        bool dropped = false;
        try
        {
            if (_stuck is not null)
            {
                _factory.Recycle(_stuck, mayKeep: !_purge.Includes(_stuck.Number));
                _stuck = null;
                dropped = true;
            }

            while (_state.OldestSegment <= _state.TrimmedTo && _state.OldestSegment < _active.Number)
            {
                Segment segment;
                lock (_state.Sync)
                {
                    segment = _state.Segments[_state.OldestSegment];
                    if (segment.Readers > 0 || segment.Live != 0)
                    {
                        // Somebody is reading what was deleted meanwhile; the next time, then.
                        _reclaim = true;
                        break;
                    }

                    _state.Segments.Remove(segment.Number);
                    _state.OldestSegment++;
                }

                _stuck = segment;
                _factory.Recycle(segment, mayKeep: !_purge.Includes(segment.Number));
                _stuck = null;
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
