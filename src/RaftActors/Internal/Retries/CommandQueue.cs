using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Internal.Retries;

/// <summary>
/// The commands of a <see cref="RetryEngine"/>: those that wait, in the order of their arrival, and those that are in flight in a session.
/// At most as many are in flight as the session remembers, counted from the lowest whose answer is still wanted.
/// </summary>
internal sealed class CommandQueue(int maxPipelined)
{
    private readonly LinkedList<Call> _waiting = [];
    private LinkedList<Call> _inFlight = [];
    private ulong _nextSerial;
    private long _nextTicket;

    /// <summary>Null when there is none yet, or none any more.</summary>
    public SessionGrant? Session { get; private set; }

    public IReadOnlyCollection<Call> Waiting => _waiting;

    public Call? LastWaiting => _waiting.Last?.Value;

    public void Add(Call command)
    {
        command.Ticket = _nextTicket++;
        _waiting.AddLast(command.Node);
    }

    /// <summary>Continues in a new session. What is in flight in the previous one does not count against this one.</summary>
    public void Begin(SessionGrant session, ulong nextSerial) => (Session, _nextSerial, _inFlight) = (session, nextSerial, []);

    /// <summary>Further commands wait for a new session. True if no command is in flight in the current one.</summary>
    public bool Retire()
    {
        Session = null;
        return _inFlight.Count == 0;
    }

    /// <summary>The next command that may be sent, with its serial.</summary>
    public bool TryTake([NotNullWhen(true)] out Call? command)
    {
        command = null;
        ulong lowest = _inFlight.First?.Value.Serial.Serial ?? _nextSerial;
        if (Session is not { } session || _waiting.Count == 0
            || _inFlight.Count >= maxPipelined || _nextSerial - lowest >= (ulong)Math.Max(1, session.MaxResults))
        {
            return false;
        }

        command = _waiting.First!.Value;
        _waiting.RemoveFirst();
        command.Serial = new SessionSerial(session.SessionId, _nextSerial++);
        _inFlight.AddLast(command.Node);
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
}
