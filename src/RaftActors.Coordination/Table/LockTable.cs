namespace RaftActors.Coordination.Table;

/// <summary>The replicated state: sessions, locks and queues. A lock's fencing token is the log index at which it was granted.</summary>
/// <remarks>
/// Time never decides the outcome of a command. Each member only notes, by its own monotonic clock, when it applied a session's last
/// renewal, which is later than the holder sent it. <see cref="Overdue"/> is therefore safe on any member, even one that lags or has been
/// deposed: the resulting command has no effect if the log has a later renewal.
/// <code>
/// snapshot   format (1), sessions (4), and for each, ordered by ID:
///            ID 16, sequence 8, index of the last renewal 8, timeout in ms 4, owner, [queued since 8, absent 1,]
///            locks (4), and for each, ordered by name: name, token 8, [scope];
///            [queues (4), and for each, ordered by name: name, waiters (4), and for each: session 16, ticket 8]
/// </code>
/// Format 2 has the parts in brackets. Format 1, that of release 0.3.0, is written whenever it can hold the state, and so always before
/// version 1 of the state machine is effective.
/// </remarks>
internal sealed class LockTable
{
    private const byte PlainFormat = 1;
    private const byte QueuedFormat = 2;

    // Shared by most locks. These arrays are replaced, never changed.
    private static readonly string[] WholeName = [""];

    private readonly Dictionary<Guid, LockSession> _sessions = [];
    private readonly Dictionary<string, string[]> _takenScopes = new(StringComparer.Ordinal);
    private readonly WaitQueues _queues;
    private readonly int _maxLocks;
    private readonly int _maxSessions;
    private int _locks;
    private ulong _locksHash;

    public LockTable(int maxLocks = LockLimits.Locks, int maxSessions = LockLimits.Sessions, int maxWaiters = LockLimits.Waiters) =>
        (_maxLocks, _maxSessions, _queues) = (maxLocks, maxSessions, new WaitQueues(_takenScopes.ContainsKey, maxWaiters));

    public RenewResult Apply(LockCommand.Renew renew, long index, TimeSpan now)
    {
        bool isNewEpoch = false;
        if (!_sessions.TryGetValue(renew.Session, out LockSession? session))
        {
            if (!renew.HoldsNothing || _sessions.Count >= _maxSessions)
            {
                return new RenewResult(renew.HoldsNothing ? RenewStatus.TooManySessions : RenewStatus.UnknownSession, []);
            }

            _sessions[renew.Session] = session = new LockSession(renew.Session, renew.Owner, renew.Timeout);
        }
        else if (renew.Sequence <= session.Sequence)
        {
            return new RenewResult(RenewStatus.Overtaken, []);
        }
        else
        {
            isNewEpoch = Epochs.MayBeApart(new LogIndex(session.RenewedAt), new LogIndex(index));
        }

        if (isNewEpoch && !renew.HoldsNothing)
        {
            // The holder may count on grants and releases that a restore or a forced recovery has lost. Its session is not renewed.
            return new RenewResult(RenewStatus.UnknownSession, []);
        }

        RenewTrailer? trailer = renew.Trailer;
        (session.Sequence, session.RenewedAt, session.SeenAt, session.TurnSeenAt) = (renew.Sequence, index, now, null);
        if (trailer is null || isNewEpoch || session.QueuedSince == 0)
        {
            _queues.LeaveAll(session);
            session.QueuedSince = trailer is null ? 0 : index;
        }

        _queues.SetAbsent(session, false);
        foreach (long ticket in trailer?.Leaves ?? [])
        {
            _queues.Leave(session, ticket);
        }

        Free(session, renew.HoldsNothing ? [.. session.Locks.Keys] : renew.Releases);
        long[] tokens = [.. renew.Acquires.Select((name, i) => Acquire(session, name, trailer?.Terms[i] ?? LockTerms.None, index))];
        long[] refused = [.. (trailer?.Joins ?? []).Where(join => !_queues.Join(session, join.Ticket, join.Name)).Select(j => j.Ticket)];

        // The answer tells this session.
        _queues.Woken.Remove(session);
        return new RenewResult(RenewStatus.Renewed, tokens)
        {
            Queues = trailer is null ? null : new QueueStatus(session.QueuedSince, TurnsOf(session), refused),
        };
    }

    /// <returns>How many locks were freed.</returns>
    public int Apply(LockCommand.Expire expire)
    {
        if (!_sessions.TryGetValue(expire.Session, out LockSession? session) || session.RenewedAt != expire.RenewedAt)
        {
            return 0;
        }

        string[] names = [.. session.Locks.Keys];
        _queues.LeaveAll(session);
        Free(session, names);
        _sessions.Remove(session.Id);
        return names.Length;
    }

    /// <returns>How many turns the session has lost.</returns>
    public int Apply(LockCommand.PassOver pass)
    {
        if (_sessions.GetValueOrDefault(pass.Session) is not { Turns.Count: > 0 and int turns } session
            || session.RenewedAt != pass.RenewedAt)
        {
            return 0;
        }

        _queues.SetAbsent(session, true);
        return turns;
    }

    /// <summary>The expiries and pass-overs that are due. A turn is timed from the first call that finds it.</summary>
    public List<(LockCommand Command, string Owner)> Overdue(TimeSpan now)
    {
        List<(LockCommand, string)> overdue = [];
        foreach (LockSession session in _sessions.Values)
        {
            if (now - session.SeenAt >= session.Timeout)
            {
                overdue.Add((new LockCommand.Expire(session.Id, session.RenewedAt), session.Owner));
            }
            else if (session.Turns.Count > 0 && now - (session.TurnSeenAt ??= now) >= session.TurnTimeout)
            {
                overdue.Add((new LockCommand.PassOver(session.Id, session.RenewedAt), session.Owner));
            }
        }

        return overdue;
    }

    /// <summary>For the sessions that have got a turn since the last call.</summary>
    /// <param name="applied">The last index. A session from before a restore may belong to another cluster, and is left out.</param>
    public List<(WakeUp WakeUp, string Owner)> TakeWakeUps(LogIndex applied)
    {
        List<(WakeUp, string)> wakeUps =
        [
            .. _queues.Woken.Where(s => s.Turns.Count > 0 && !Epochs.MayBeApart(new LogIndex(s.RenewedAt), applied))
                .Select(s => (new WakeUp(s.Id, TurnsOf(s)), s.Owner)),
        ];
        _queues.Woken.Clear();
        return wakeUps;
    }

    /// <summary>For a new leader: all open turns are announced and timed again, because nobody could take one without a leader.</summary>
    public void RestartTurns()
    {
        foreach (LockSession session in _sessions.Values)
        {
            session.TurnSeenAt = null;
            _queues.Woken.Add(session);
        }
    }

    /// <summary>The holder of a lock, and then the most recently renewed sessions whose owners start with this prefix.</summary>
    public List<SessionInfo> List(string name, string prefix) =>
    [
        .. _sessions.Values.Select(s => new SessionInfo(s.Id, s.Owner, s.RenewedAt, s.Locks.ContainsKey(name)))
            .Where(s => s.IsHolder || s.Owner.StartsWith(prefix, StringComparison.Ordinal))
            .OrderByDescending(s => (s.IsHolder, s.RenewedAt))
            .Take(LockLimits.SessionsPerAnswer),
    ];

    public ulong Hash() => _sessions.Values.Aggregate(
        _locksHash + _queues.Hash,
        (hash, s) => hash + s.HashOf(s.Owner, s.RenewedAt) + (ulong)(s.IsAbsent ? ~s.QueuedSince : s.QueuedSince));

    public byte[] Save() => LockFormat.Write(writer =>
    {
        bool isPlain = _sessions.Values.All(s => s.QueuedSince == 0 && s.Locks.Values.All(hold => hold.Scope.Length == 0));
        writer.Write(isPlain ? PlainFormat : QueuedFormat);
        writer.WriteList(_sessions.Values.OrderBy(s => s.Id).ToArray(), session => Save(writer, session, isPlain));
        if (!isPlain)
        {
            writer.WriteList(_queues.All.ToArray(), queue =>
            {
                writer.Write(queue.Name);
                writer.WriteList(queue.Waiters, waiter =>
                {
                    writer.Write(waiter.Session.Id.ToByteArray());
                    writer.Write(waiter.Ticket);
                });
            });
        }
    });

    /// <summary>Every session gets its whole timeout again, because its last renewal may have been a moment ago.</summary>
    public static LockTable Load(byte[] snapshot, TimeSpan now) => LockFormat.Read(snapshot, reader =>
    {
        byte format = reader.ReadByte();
        if (format is not (PlainFormat or QueuedFormat))
        {
            throw new InvalidDataException($"The snapshot of the lock stream has version {format}. Upgrade this node to read it.");
        }

        LockTable table = new();
        for (int sessions = reader.ReadInt32(); sessions > 0; sessions--)
        {
            table.LoadSession(reader, format == PlainFormat, now);
        }

        for (int queues = format == PlainFormat ? 0 : reader.ReadInt32(); queues > 0; queues--)
        {
            string name = reader.ReadName();
            for (int waiters = reader.ReadInt32(); waiters > 0; waiters--)
            {
                table._queues.Join(table._sessions[reader.ReadGuid()], reader.ReadInt64(), name);
            }
        }

        return table;
    });

    private static void Save(BinaryWriter writer, LockSession session, bool isPlain)
    {
        writer.Write(session.Id.ToByteArray());
        writer.Write(session.Sequence);
        writer.Write(session.RenewedAt);
        writer.WriteDuration(session.Timeout);
        writer.Write(session.Owner);
        if (!isPlain)
        {
            writer.Write(session.QueuedSince);
            writer.Write(session.IsAbsent);
        }

        writer.Write(session.Locks.Count);
        foreach ((string name, (long token, string scope)) in session.Locks.OrderBy(l => l.Key, StringComparer.Ordinal))
        {
            writer.Write(name);
            writer.Write(token);
            if (!isPlain)
            {
                writer.Write(scope);
            }
        }
    }

    private static long[] TurnsOf(LockSession session) => [.. session.Turns.Take(LockLimits.TurnsPerMessage)];

    private static bool Covers(string scope, string other) => other.StartsWith(scope, StringComparison.Ordinal);

    private void LoadSession(BinaryReader reader, bool isPlain, TimeSpan now)
    {
        (Guid id, long sequence, long renewedAt) = (reader.ReadGuid(), reader.ReadInt64(), reader.ReadInt64());
        TimeSpan timeout = reader.ReadTimeout();
        LockSession session = new(id, reader.ReadName(), timeout) { Sequence = sequence, RenewedAt = renewedAt, SeenAt = now };
        (session.QueuedSince, session.IsAbsent) = isPlain ? (0, false) : (reader.ReadInt64(), reader.ReadBoolean());
        _sessions.Add(id, session);
        for (int locks = reader.ReadInt32(); locks > 0; locks--)
        {
            Grant(session, reader.ReadName(), reader.ReadInt64(), isPlain ? "" : reader.ReadName());
        }
    }

    private long Acquire(LockSession session, string name, LockTerms terms, long index)
    {
        long token = index;
        bool wasHeld = session.Locks.TryGetValue(name, out (long Token, string Scope) hold);
        if (wasHeld)
        {
            Free(session, [name]);
        }

        if (wasHeld && Covers(hold.Scope, terms.Scope))
        {
            // A repeated request, or one that narrows the hold.
            token = hold.Token;
        }
        else if (IsTaken(name, terms.Scope) || !_queues.MayTake(name, session, terms.Ticket))
        {
            return terms.Ticket == 0 || _queues.Join(session, terms.Ticket, name) ? RenewResult.Taken : RenewResult.TableFull;
        }
        else if (_locks >= _maxLocks)
        {
            return RenewResult.TableFull;
        }

        Grant(session, name, token, terms.Scope);
        _queues.Leave(session, terms.Ticket);
        return token;
    }

    private bool IsTaken(string name, string scope) =>
        Array.Exists(_takenScopes.GetValueOrDefault(name, []), taken => Covers(taken, scope) || Covers(scope, taken));

    private void Grant(LockSession session, string name, long token, string scope)
    {
        _takenScopes[name] = scope.Length == 0 ? WholeName : [.. _takenScopes.GetValueOrDefault(name, []), scope];
        session.Locks.Add(name, (token, scope));
        _locks++;
        _locksHash += session.HashOf(name + scope, token);
        _queues.Update(name);
    }

    private void Free(LockSession session, IReadOnlyList<string> names)
    {
        foreach (string name in names)
        {
            if (!session.Locks.Remove(name, out (long Token, string Scope) hold))
            {
                continue;
            }

            if (_takenScopes.Remove(name, out string[]? scopes) && scopes.Length > 1)
            {
                _takenScopes[name] = [.. scopes.Where(scope => scope != hold.Scope)];
            }

            _locks--;
            _locksHash -= session.HashOf(name + hold.Scope, hold.Token);
            _queues.Update(name);
        }
    }
}
