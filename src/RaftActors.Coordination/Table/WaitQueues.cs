namespace RaftActors.Coordination.Table;

/// <summary>The waiters of each lock, in the order in which they reached the log.</summary>
/// <remarks>
/// A free lock is not granted to its first waiter, but only kept for it: it has the <em>turn</em>, and must acquire the lock as usual.
/// A turn conveys no right, so it can be taken from a silent waiter long before that one's session expires.
/// </remarks>
/// <param name="isTaken">Whether anybody holds a name. When that changes, the owner calls <see cref="Update"/>.</param>
/// <param name="maxWaiters">The limit for all queues together.</param>
internal sealed class WaitQueues(Predicate<string> isTaken, int maxWaiters)
{
    private readonly Dictionary<string, Line> _lines = new(StringComparer.Ordinal);
    private int _count;

    /// <summary>The sessions that have been given a turn. The owner empties it.</summary>
    public HashSet<LockSession> Woken { get; } = [];

    public ulong Hash { get; private set; }

    /// <summary>The queues, ordered by name.</summary>
    public IEnumerable<(string Name, IReadOnlyCollection<Waiter> Waiters)> All => _lines
        .OrderBy(line => line.Key, StringComparer.Ordinal)
        .Select(line => (line.Key, (IReadOnlyCollection<Waiter>)line.Value.Waiters));

    /// <summary>Any ticket of the first waiter's session will do, because a node keeps the order of its own callers.</summary>
    public bool MayTake(string name, LockSession session, long ticket) =>
        _lines.GetValueOrDefault(name)?.First is not { } first || (ticket != 0 && first.Session == session);

    /// <returns>False if the queues are full.</returns>
    public bool Join(LockSession session, long ticket, string name)
    {
        if (session.Places.ContainsKey(ticket))
        {
            return true;
        }

        if (_count >= maxWaiters)
        {
            return false;
        }

        if (!_lines.TryGetValue(name, out Line? line))
        {
            _lines[name] = line = new Line();
        }

        Waiter waiter = new(session, ticket, name);
        session.Places.Add(ticket, line.Waiters.AddLast(waiter));
        _count++;
        Hash += session.HashOf(name, ~ticket);
        line.First ??= session.IsAbsent ? null : waiter;
        Update(name);
        return true;
    }

    public void Leave(LockSession session, long ticket)
    {
        if (!session.Places.Remove(ticket, out LinkedListNode<Waiter>? place))
        {
            return;
        }

        string name = place.Value.Name;
        Line line = _lines[name];
        line.First = line.First == place.Value ? FirstPresent(place.Next) : line.First;
        line.Waiters.Remove(place);
        _count--;
        Hash -= session.HashOf(name, ~ticket);
        Update(name);
        if (line.Waiters.Count == 0)
        {
            _lines.Remove(name);
        }
    }

    public void LeaveAll(LockSession session) => Array.ForEach([.. session.Places.Keys], ticket => Leave(session, ticket));

    public void SetAbsent(LockSession session, bool isAbsent)
    {
        if (session.IsAbsent == isAbsent)
        {
            return;
        }

        session.IsAbsent = isAbsent;
        foreach (string name in session.Places.Values.Select(place => place.Value.Name).Distinct())
        {
            _lines[name].First = FirstPresent(_lines[name].Waiters.First);
            Update(name);
        }
    }

    /// <summary>Gives the turn to the first waiter if the lock is free, and otherwise to nobody.</summary>
    public void Update(string name)
    {
        if (!_lines.TryGetValue(name, out Line? line))
        {
            return;
        }

        Waiter? turn = isTaken(name) ? null : line.First;
        if (turn == line.Turn)
        {
            return;
        }

        line.Turn?.Session.Turns.Remove(line.Turn.Ticket);
        line.Turn = turn;
        if (turn is not null)
        {
            turn.Session.TurnSeenAt = turn.Session.Turns.Count == 0 ? null : turn.Session.TurnSeenAt;
            turn.Session.Turns.Add(turn.Ticket);
            Woken.Add(turn.Session);
        }
    }

    private static Waiter? FirstPresent(LinkedListNode<Waiter>? place)
    {
        while (place is { Value.Session.IsAbsent: true })
        {
            place = place.Next;
        }

        return place?.Value;
    }

    public sealed record Waiter(LockSession Session, long Ticket, string Name);

    private sealed class Line
    {
        public LinkedList<Waiter> Waiters { get; } = [];

        /// <summary>The first waiter whose session is not absent.</summary>
        public Waiter? First { get; set; }

        public Waiter? Turn { get; set; }
    }
}
