namespace RaftActors.Protocol;

/// <summary>
/// The client sessions of a stream, which make retried commands apply exactly once (thesis section 6.3). The table knows which commands
/// were applied, and their results. It is replicated state: only entries change it, they give the same table on every member, and it is in
/// every snapshot. Not thread-safe.
/// </summary>
/// <remarks>
/// A session is opened by an entry, whose index is its id. It remembers the commands with its highest serials; a command with a lower
/// serial that it does not remember is refused, because it may have been applied before. So a client must not have more commands in flight,
/// counted from the lowest whose answer it still wants, than the session remembers. Commands of one session may arrive in any order. Time
/// is what leaders have written into the log; a session that was not used for its timeout is gone.
/// </remarks>
internal sealed partial class SessionTable
{
    /// <summary>The open sessions by ID. They are sorted, so that every member visits and encodes them in the same order.</summary>
    private readonly SortedDictionary<ulong, ClientSession> _sessions = [];

    /// <summary>
    /// The sessions that were used since the log last recorded a time. The next recorded time becomes their time of last use.
    /// </summary>
    private readonly List<ClientSession> _fresh = [];

    /// <summary>
    /// The earliest log time at which a session may expire; the maximum if there is no session. It can be too early, because it is not
    /// updated when a session is used.
    /// </summary>
    private TimeSpan _nextExpiry = TimeSpan.MaxValue;

    /// <summary>
    /// The log time at which the leader should write the time into the log, so that the recent uses of sessions get a timestamp. It is a
    /// quarter of a session's timeout after the last recorded time, for the used session with the shortest timeout; the maximum if no
    /// session was used since.
    /// </summary>
    private TimeSpan _nextFresh = TimeSpan.MaxValue;

    /// <summary>The number of open sessions.</summary>
    public int Count => _sessions.Count;

    /// <summary>The latest time that a leader has written into the log. Sessions expire by it, so that all members agree.</summary>
    public TimeSpan LogTime { get; private set; }

    /// <summary>
    /// The log time at which the leader should next write the time into the log, so that recent uses get a timestamp or unused sessions
    /// expire; null if there is no need.
    /// </summary>
    public TimeSpan? NextClock
    {
        get
        {
            TimeSpan next = _nextExpiry < _nextFresh ? _nextExpiry : _nextFresh;
            return next == TimeSpan.MaxValue ? null : next;
        }
    }

    /// <summary>The number of results that all sessions together remember.</summary>
    public long RememberedResults => _sessions.Values.Sum(static s => (long)s.Results.Count);

    /// <summary>The total size in bytes of the results that all sessions remember.</summary>
    public long RememberedBytes => _sessions.Values.Sum(static s => s.Bytes);

    /// <summary>
    /// The sessions that were opened, changed or removed since the table was last stored, so that a state on disk writes only those; null
    /// if changes are not tracked. A session is added again only after its <see cref="ClientSession.ChangedSerials"/> were reset.
    /// </summary>
    internal List<ClientSession>? Changed { get; set; }

    /// <summary>A local cache that gets the results which sessions have no room for; null if they are simply dropped.</summary>
    internal IResultOverflow? Overflow { get; set; }

    /// <summary>
    /// The two log times at which the leader is due to write the time into the log: when a session may expire, and when recent uses need a
    /// timestamp. A state on disk stores them with the table, because they depend on its history, and may be earlier than the sessions
    /// need.
    /// </summary>
    internal (TimeSpan Expiry, TimeSpan Fresh) Deadlines => (_nextExpiry, _nextFresh);

    /// <summary>True if the session exists: it was opened, and has not been closed, evicted or expired.</summary>
    public bool IsOpen(ulong sessionId) => _sessions.ContainsKey(sessionId);

    /// <summary>
    /// Decides whether a committed command of a session is applied, or is a retry or has to be refused. Call it in log order, before the
    /// command is applied. A new command is recorded at once, and <see cref="Complete"/> adds its result.
    /// </summary>
    /// <param name="id">The entry.</param>
    /// <param name="sessionId">Its session, not 0.</param>
    /// <param name="serial">Its number within the session.</param>
    public SessionVerdict Begin(EntryId id, ulong sessionId, ulong serial)
    {
        if (!_sessions.TryGetValue(sessionId, out ClientSession? session))
        {
            return new SessionVerdict(SessionDecision.NoSession);
        }

        RecordUse(session, id.Index);
        if (session.Results.TryGetValue(serial, out RememberedResult? first))
        {
#if RAFT_MUTANTS
            if (Mutants.Active == Mutant.DuplicateIsApplied)
            {
                return new SessionVerdict(SessionDecision.Apply, new RememberedResult(session, serial, id));
            }
#endif
            return new SessionVerdict(SessionDecision.Duplicate, first);
        }

        if (serial < session.Floor)
        {
            return new SessionVerdict(SessionDecision.SerialTooOld);
        }

        RememberedResult command = session.Add(serial, id, Overflow);
        return new SessionVerdict(SessionDecision.Apply, command);
    }

    /// <summary>
    /// Stores the result of an applied command, with which its retries are answered. Call it in log order; later commands may have begun
    /// meanwhile.
    /// </summary>
    /// <param name="command">What <see cref="Begin"/> returned.</param>
    /// <param name="result">What the state machine replied; copied.</param>
    public void Complete(RememberedResult command, ReadOnlyMemory<byte> result)
    {
        ArgumentNullException.ThrowIfNull(command);
        MarkChanged(command.Session);
        command.Session.StoreResult(command, result, Overflow);
    }

    /// <summary>
    /// Applies a committed session entry: advances the log time, which may expire sessions, and then opens, closes or keeps alive a
    /// session. The verdict is <see cref="SessionDecision.NoSession"/> if the named session does not exist.
    /// </summary>
    /// <param name="index">The entry's log index.</param>
    /// <param name="control">The entry's decoded data.</param>
    public SessionVerdict Control(LogIndex index, SessionControl control)
    {
        ArgumentNullException.ThrowIfNull(control);
        AdvanceTime(control.LogTime);
        switch (control.Operation)
        {
            case SessionOperation.Open:
                Open(index, control.Limits!);
                break;

            case SessionOperation.Close:
                if (!_sessions.TryGetValue(control.SessionId, out ClientSession? closed))
                {
                    return new SessionVerdict(SessionDecision.NoSession);
                }

                Remove(closed);
                break;

            case SessionOperation.KeepAlive:
                if (!_sessions.TryGetValue(control.SessionId, out ClientSession? kept))
                {
                    return new SessionVerdict(SessionDecision.NoSession);
                }

                // This entry carries a time, so the use need not wait for the next one.
                kept.LastUse = index;
                kept.ActiveAt = LogTime;
                MarkChanged(kept);
                break;
        }

        return new SessionVerdict(SessionDecision.Done);
    }

    /// <summary>
    /// Opens a session whose ID is the entry's <paramref name="index"/>. If the table is full, it first evicts the least recently used
    /// sessions.
    /// </summary>
    private void Open(LogIndex index, SessionLimits limits)
    {
        while (_sessions.Count >= limits.MaxSessions)
        {
            Remove(_sessions.Values.MinBy(static s => s.LastUse)!);
        }

        ClientSession session = new((ulong)index.Value, limits.Timeout, limits.MaxResults, limits.MaxResultBytes)
        {
            LastUse = index,
            ActiveAt = LogTime,
        };
        _sessions.Add(session.Id, session);
        MarkChanged(session);
        _nextExpiry = Min(_nextExpiry, session.ExpiresAt);
    }

    /// <summary>
    /// Records that the command at <paramref name="index"/> has used a session. Commands carry no time, so the session is queued to get the
    /// next time in the log, which is requested within a quarter of its timeout.
    /// </summary>
    private void RecordUse(ClientSession session, LogIndex index)
    {
        session.LastUse = index;
        MarkChanged(session);
        if (!session.IsFresh)
        {
            session.IsFresh = true;
            _fresh.Add(session);
            _nextFresh = Min(_nextFresh, LogTime + (session.Timeout / 4));
        }
    }

    /// <summary>
    /// Advances the log time to that of an entry. The sessions used since the previous time count as active now, and those whose timeout
    /// has passed are removed.
    /// </summary>
    private void AdvanceTime(TimeSpan time)
    {
        // A new leader may know less than its predecessor wrote; time never goes back.
        LogTime = time > LogTime ? time : LogTime;
        foreach (ClientSession session in _fresh)
        {
            session.IsFresh = false;
            session.ActiveAt = LogTime;
            MarkChanged(session);
        }

        _fresh.Clear();
        _nextFresh = TimeSpan.MaxValue;
        if (LogTime < _nextExpiry)
        {
            return;
        }

        foreach (ClientSession session in _sessions.Values.Where(s => s.ExpiresAt <= LogTime).ToArray())
        {
            Drop(session);
        }

        // The old value may have been too early, because uses postpone a session's expiry without updating it.
        _nextExpiry = _sessions.Count == 0 ? TimeSpan.MaxValue : _sessions.Values.Min(static s => s.ExpiresAt);
    }

    /// <summary>
    /// Removes a session that is closed or evicted, also from those that wait for a timestamp. If it was the last one, no time has to be
    /// written into the log any more.
    /// </summary>
    private void Remove(ClientSession session)
    {
        Drop(session);
        if (session.IsFresh)
        {
            _fresh.Remove(session);
        }

        if (_sessions.Count == 0)
        {
            _nextExpiry = TimeSpan.MaxValue;
            _nextFresh = TimeSpan.MaxValue;
        }
    }

    /// <summary>Deletes a session from the table, tracks that change, and discards its results in the overflow cache.</summary>
    private void Drop(ClientSession session)
    {
        _sessions.Remove(session.Id);
        MarkChanged(session);
        foreach (RememberedResult result in session.Results.Values)
        {
            if (result.IsForgotten)
            {
                Overflow?.Remove(result.Id);
            }
        }
    }

    /// <summary>
    /// Begins to track changes, with all sessions and results marked as changed, because the table is about to move into an empty store.
    /// </summary>
    internal void TrackAll()
    {
        Changed = [];
        foreach (ClientSession session in _sessions.Values)
        {
            MarkChanged(session);
            session.ChangedSerials!.UnionWith(session.Results.Keys);
        }
    }

    /// <summary>
    /// Adds a session to <see cref="Changed"/>, if changes are tracked and it is not there yet, so that the next write to the store
    /// includes it.
    /// </summary>
    private void MarkChanged(ClientSession session)
    {
        if (Changed is not null && session.ChangedSerials is null)
        {
            session.ChangedSerials = [];
            Changed.Add(session);
        }
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
