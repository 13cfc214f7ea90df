namespace RaftActors.Coordination.Table;

/// <summary>The replicated state: sessions and their locks. A lock's fencing token is the log index at which it was granted.</summary>
/// <remarks>
/// Time never decides the outcome of a command. Each member only notes, by its own monotonic clock, when it applied a session's last
/// renewal, which is later than the holder sent it. <see cref="Overdue"/> is therefore safe on any member, even one that lags or has been
/// deposed: the resulting command has no effect if the log has a later renewal.
/// <code>
/// snapshot   version 1 (1), sessions (4), and for each, ordered by ID:
///            ID 16, sequence 8, index of the last renewal 8, timeout in ms 4, owner, locks (4), and for each: name, token 8
/// </code>
/// </remarks>
internal sealed class LockTable(int maxLocks = LockLimits.Locks, int maxSessions = LockLimits.Sessions)
{
    private const byte SnapshotVersion = 1;

    private readonly Dictionary<Guid, Session> _sessions = [];
    private readonly HashSet<string> _taken = new(StringComparer.Ordinal);
    private ulong _locksHash;

    public RenewResult Apply(LockCommand.Renew renew, long index, TimeSpan now)
    {
        if (!_sessions.TryGetValue(renew.Session, out Session? session))
        {
            if (!renew.HoldsNothing || _sessions.Count >= maxSessions)
            {
                return new RenewResult(renew.HoldsNothing ? RenewStatus.TooManySessions : RenewStatus.UnknownSession, []);
            }

            _sessions[renew.Session] = session = new Session(renew.Session, renew.Owner, renew.Timeout);
        }
        else if (renew.Sequence <= session.Sequence)
        {
            return new RenewResult(RenewStatus.Overtaken, []);
        }
        else if (!renew.HoldsNothing && Epochs.MayBeApart(new LogIndex(session.RenewedAt), new LogIndex(index)))
        {
            // The holder may count on grants and releases that a restore or a forced recovery has lost. Its session is left to expire.
            return new RenewResult(RenewStatus.UnknownSession, []);
        }

        (session.Sequence, session.RenewedAt, session.SeenAt) = (renew.Sequence, index, now);
        Free(session, renew.HoldsNothing ? [.. session.Locks.Keys] : renew.Releases);
        return new RenewResult(RenewStatus.Renewed, [.. renew.Acquires.Select(name => Acquire(session, name, index))]);
    }

    /// <returns>How many locks were freed.</returns>
    public int Apply(LockCommand.Expire expire)
    {
        if (!_sessions.TryGetValue(expire.Session, out Session? session) || session.RenewedAt != expire.RenewedAt)
        {
            return 0;
        }

        string[] names = [.. session.Locks.Keys];
        Free(session, names);
        _sessions.Remove(session.Id);
        return names.Length;
    }

    public List<(LockCommand.Expire Command, string Owner)> Overdue(TimeSpan now) =>
        [.. _sessions.Values.Where(s => now - s.SeenAt >= s.Timeout).Select(s => (new LockCommand.Expire(s.Id, s.RenewedAt), s.Owner))];

    public ulong Hash() => _sessions.Values.Aggregate(_locksHash, (hash, s) => hash + HashOf(s, s.Owner, s.RenewedAt));

    public byte[] Save() => LockFormat.Write(writer =>
    {
        writer.Write(SnapshotVersion);
        writer.Write(_sessions.Count);
        foreach (Session session in _sessions.Values.OrderBy(s => s.Id))
        {
            writer.Write(session.Id.ToByteArray());
            writer.Write(session.Sequence);
            writer.Write(session.RenewedAt);
            writer.WriteDuration(session.Timeout);
            writer.Write(session.Owner);
            writer.Write(session.Locks.Count);
            foreach ((string name, long token) in session.Locks.OrderBy(l => l.Key, StringComparer.Ordinal))
            {
                writer.Write(name);
                writer.Write(token);
            }
        }
    });

    /// <summary>Every session gets its whole timeout again, because its last renewal may have been a moment ago.</summary>
    public static LockTable Load(byte[] snapshot, TimeSpan now) => LockFormat.Read(snapshot, reader =>
    {
        if (reader.ReadByte() is not SnapshotVersion and var version)
        {
            throw new InvalidDataException($"The snapshot of the lock stream has version {version}. Upgrade this node to read it.");
        }

        LockTable table = new();
        for (int sessions = reader.ReadInt32(); sessions > 0; sessions--)
        {
            (Guid id, long sequence, long renewedAt) = (reader.ReadGuid(), reader.ReadInt64(), reader.ReadInt64());
            TimeSpan timeout = reader.ReadTimeout();
            Session session = new(id, reader.ReadName(), timeout) { Sequence = sequence, RenewedAt = renewedAt, SeenAt = now };
            table._sessions.Add(id, session);
            for (int locks = reader.ReadInt32(); locks > 0; locks--)
            {
                table.Grant(session, reader.ReadName(), reader.ReadInt64());
            }
        }

        return table;
    });

    private long Acquire(Session session, string name, long index) =>
        session.Locks.TryGetValue(name, out long token) ? token
        : _taken.Contains(name) ? RenewResult.Taken
        : _taken.Count >= maxLocks ? RenewResult.TableFull
        : Grant(session, name, index);

    private long Grant(Session session, string name, long token)
    {
        _taken.Add(name);
        session.Locks.Add(name, token);
        _locksHash += HashOf(session, name, token);
        return token;
    }

    private void Free(Session session, IReadOnlyList<string> names)
    {
        foreach (string name in names)
        {
            if (session.Locks.Remove(name, out long token))
            {
                _taken.Remove(name);
                _locksHash -= HashOf(session, name, token);
            }
        }
    }

    // FNV-1a. Hashes are added up, so the order of the dictionaries does not matter.
    private static ulong HashOf(Session session, string text, long number)
    {
        const ulong Prime = 1099511628211;
        ulong hash = ((session.Seed * Prime) ^ (ulong)number) * Prime;
        foreach (char c in text)
        {
            hash = (hash ^ c) * Prime;
        }

        return hash;
    }

    private sealed class Session(Guid id, string owner, TimeSpan timeout)
    {
        public Guid Id { get; } = id;

        public ulong Seed { get; } = System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(id.ToByteArray());

        public string Owner => owner;

        public TimeSpan Timeout => timeout;

        public Dictionary<string, long> Locks { get; } = new(StringComparer.Ordinal);

        public long Sequence { get; set; }

        public long RenewedAt { get; set; }

        /// <summary>By this member's clock. It is not replicated.</summary>
        public TimeSpan SeenAt { get; set; }
    }
}
