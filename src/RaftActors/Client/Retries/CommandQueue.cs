using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// The commands of a <see cref="RetryEngine"/>: those that wait, in the order of their arrival, and those that are in flight in a session.
/// A session has at most as many in flight as it remembers, counted from the lowest whose answer is still wanted.
/// </summary>
internal sealed class CommandQueue(int maxPipelined)
{
    private readonly LinkedList<Call> _waiting = [];
    private readonly List<Lane> _lanes = [];
    private long _nextTicket;

    /// <summary>The first session; null when there is none yet, or none any more.</summary>
    public SessionGrant? Session => _lanes.Count == 0 ? null : _lanes[0].Session;

    public IEnumerable<SessionGrant> Sessions => _lanes.Select(static lane => lane.Session);

    public IReadOnlyCollection<Call> Waiting => _waiting;

    public Call? LastWaiting => _waiting.Last?.Value;

    private int InFlight
    {
        get
        {
            int count = 0;
            foreach (Lane lane in _lanes)
            {
                count += lane.InFlight.Count;
            }

            return count;
        }
    }

    /// <summary>Whether commands that still wait would be sent in one more session, if there may be this many.</summary>
    public bool WantsSession(int maxSessions) => _lanes.Count < maxSessions && InFlight < maxPipelined;

    public void Add(Call command)
    {
        command.Ticket = _nextTicket++;
        _waiting.AddLast(command.Node);
    }

    /// <summary>Adds a session. What is in flight in a retired one does not count against it.</summary>
    public void Begin(SessionGrant session, ulong nextSerial, TimeSpan now) =>
        _lanes.Add(new Lane(session) { NextSerial = nextSerial, UsedAt = now });

    /// <summary>Further commands wait for a new session. Returns the sessions in which no command is in flight.</summary>
    public SessionGrant[] RetireAll()
    {
        SessionGrant[] idle = [.. _lanes.Where(static lane => lane.InFlight.Count == 0).Select(static lane => lane.Session)];
        _lanes.Clear();
        return idle;
    }

    public void Retire(ulong session) => _lanes.RemoveAll(lane => lane.Session.SessionId == session);

    /// <summary>Retires the sessions that were not used for their timeout. A command would only go into the log to be refused.</summary>
    public void RetireExpired(TimeSpan now)
    {
        for (int i = _lanes.Count - 1; i >= 0; i--)
        {
            if (now - _lanes[i].UsedAt >= _lanes[i].Session.Timeout && _lanes[i].InFlight.Count == 0)
            {
                _lanes.RemoveAt(i);
            }
        }
    }

    /// <summary>The next command that may be sent, with its serial. The first session with room gets it, so others can expire.</summary>
    public bool TryTake(TimeSpan now, [NotNullWhen(true)] out Call? command)
    {
        command = null;
        if (_waiting.Count == 0 || InFlight >= maxPipelined || _lanes.Find(static lane => lane.HasRoom) is not { } lane)
        {
            return false;
        }

        command = _waiting.First!.Value;
        _waiting.RemoveFirst();
        command.Serial = new SessionSerial(lane.Session.SessionId, lane.NextSerial++);
        lane.InFlight.AddLast(command.Node);
        lane.UsedAt = now;
        return true;
    }

    /// <summary>No attempt has applied it: it waits for the next session, at its position in the order of arrival.</summary>
    public void Return(Call command)
    {
        Remove(command);
        LinkedListNode<Call>? later = _waiting.First;
        while (later is not null && later.Value.Ticket < command.Ticket)
        {
            later = later.Next;
        }

        if (later is null)
        {
            _waiting.AddLast(command.Node);
        }
        else
        {
            _waiting.AddBefore(later, command.Node);
        }
    }

    /// <summary>It has its answer, and no longer needs the session.</summary>
    public static void Remove(Call command) => command.Node.List?.Remove(command.Node);

    private sealed class Lane(SessionGrant session)
    {
        public SessionGrant Session => session;

        public LinkedList<Call> InFlight { get; } = [];

        public ulong NextSerial { get; set; }

        public TimeSpan UsedAt { get; set; }

        public bool HasRoom => NextSerial - (InFlight.First?.Value.Serial.Serial ?? NextSerial) < (ulong)Math.Max(1, session.MaxResults);
    }
}
