using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Internal.Typed;

/// <summary>
/// The commands of a <see cref="StreamClientActor"/>: those that wait, in the order of their arrival, and those that are under way in a
/// session. At most as many are under way as the session remembers, counted from the lowest whose answer is still wanted.
/// </summary>
internal sealed class CommandQueue
{
    private readonly LinkedList<CommandCall> _waiting = [];
    private readonly LinkedList<CommandCall> _underWay = [];
    private ulong _nextSerial;
    private long _nextTicket;

    /// <summary>Null when there is none yet, or none any more.</summary>
    public SessionGrant? Session { get; private set; }

    public IReadOnlyCollection<CommandCall> Waiting => _waiting;

    public void Add(CommandCall command)
    {
        command.Ticket = _nextTicket++;
        _waiting.AddLast(command.Node);
    }

    /// <summary>Goes on in a new session. What is under way in the last one takes no room in this one.</summary>
    public void Begin(SessionGrant session)
    {
        Session = session;
        _nextSerial = 1;
        _underWay.Clear();
    }

    /// <summary>Further commands wait for a new session. True if no command is under way in the current one.</summary>
    public bool Retire()
    {
        Session = null;
        return _underWay.Count == 0;
    }

    /// <summary>The session of this command is over.</summary>
    public void Expire(CommandCall command)
    {
        if (command.Serial.Session == Session?.SessionId)
        {
            Session = null;
        }
    }

    /// <summary>The next command that may go, with its serial.</summary>
    public bool TryTake([NotNullWhen(true)] out CommandCall? command)
    {
        command = null;
        ulong lowest = _underWay.First?.Value.Serial.Serial ?? _nextSerial;
        if (Session is not { } session || _waiting.Count == 0 || _nextSerial - lowest >= (ulong)session.MaxResults)
        {
            return false;
        }

        command = _waiting.First!.Value;
        _waiting.RemoveFirst();
        command.Serial = new SessionSerial(session.SessionId, _nextSerial++);
        _underWay.AddLast(command.Node);
        return true;
    }

    /// <summary>No attempt has applied it: it waits at its old place for the next session.</summary>
    public void Return(CommandCall command)
    {
        Remove(command);
        LinkedListNode<CommandCall>? later = _waiting.First;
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

    /// <summary>It has its answer, and needs the session no more.</summary>
    public static void Remove(CommandCall command) => command.Node.List?.Remove(command.Node);

    /// <summary>The first that waits, when its time is up. All have the same time, so that the first is the oldest.</summary>
    public CommandCall? Overdue(TimeSpan now) => _waiting.First?.Value is { } first && first.Deadline <= now ? first : null;
}
