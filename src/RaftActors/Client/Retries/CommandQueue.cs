using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// The commands of a <see cref="RetryEngine"/>: those that wait for a session, in the order of their arrival, and those that are in flight
/// in one. A session has at most as many in flight as it remembers results, counted from the lowest serial that is unanswered.
/// </summary>
internal sealed class CommandQueue(int maxPipelined)
{
    /// <summary>The commands that wait for a session with room, in the order of their arrival.</summary>
    private readonly LinkedList<RetryableCall> _waiting = [];

    /// <summary>
    /// The client's sessions that take new commands, oldest first, each with the commands that were sent in it and have no outcome yet.
    /// </summary>
    private readonly List<Pipeline> _pipelines = [];

    /// <summary>
    /// The number that the next new command gets as its position in the order of arrival. A command that has to wait for a session again
    /// keeps its place by it.
    /// </summary>
    private long _nextTicket;

    /// <summary>The oldest session that takes commands; null if there is none yet, or none any more.</summary>
    public SessionGrant? Session => _pipelines.Count == 0 ? null : _pipelines[0].Session;

    /// <summary>All sessions that take commands, oldest first.</summary>
    public IEnumerable<SessionGrant> Sessions => _pipelines.Select(static pipeline => pipeline.Session);

    /// <summary>The commands that wait for a session with room, in the order of their arrival.</summary>
    public IReadOnlyCollection<RetryableCall> Waiting => _waiting;

    /// <summary>The newest waiting command; null if none waits.</summary>
    public RetryableCall? LastWaiting => _waiting.Last?.Value;

    /// <summary>The number of commands that were sent and have no outcome yet, in all sessions that still take commands.</summary>
    private int InFlight
    {
        get
        {
            int count = 0;
            foreach (Pipeline pipeline in _pipelines)
            {
                count += pipeline.InFlight.Count;
            }

            return count;
        }
    }

    /// <summary>
    /// True if another session would let more commands be sent: there are fewer than <paramref name="maxSessions"/>, and the client's own
    /// limit of commands in flight is not reached.
    /// </summary>
    public bool WantsSession(int maxSessions) => _pipelines.Count < maxSessions && InFlight < maxPipelined;

    /// <summary>Puts a new command at the end of the waiting ones.</summary>
    public void Add(RetryableCall command)
    {
        command.Ticket = _nextTicket++;
        _waiting.AddLast(command.Node);
    }

    /// <summary>
    /// Starts to use a session, whose next command gets <paramref name="nextSerial"/>. Commands that are in flight in a session that is no
    /// longer used do not count against it.
    /// </summary>
    public void Begin(SessionGrant session, ulong nextSerial, TimeSpan now) =>
        _pipelines.Add(new Pipeline(session) { NextSerial = nextSerial, UsedAt = now });

    /// <summary>Stops using all sessions, so that further commands wait for a new one.</summary>
    public void RetireAll() => _pipelines.Clear();

    /// <summary>Stops using the session with this ID, which the stream no longer knows.</summary>
    public void Retire(ulong session) => _pipelines.RemoveAll(pipeline => pipeline.Session.SessionId == session);

    /// <summary>
    /// Stops using the idle sessions that were not used for their timeout. They have expired, so a command would only go into the log to be
    /// refused.
    /// </summary>
    public void RetireExpired(TimeSpan now)
    {
        for (int i = _pipelines.Count - 1; i >= 0; i--)
        {
            if (now - _pipelines[i].UsedAt >= _pipelines[i].Session.Timeout && _pipelines[i].InFlight.Count == 0)
            {
                _pipelines.RemoveAt(i);
            }
        }
    }

    /// <summary>
    /// Takes the oldest waiting command, and gives it the next serial of the oldest session with room, so that surplus sessions can expire.
    /// Returns false if no command waits, or none may be sent.
    /// </summary>
    public bool TryTake(TimeSpan now, [NotNullWhen(true)] out RetryableCall? command)
    {
        command = null;
        if (_waiting.Count == 0 || InFlight >= maxPipelined)
        {
            return false;
        }

        if (_pipelines.Find(static candidate => candidate.HasRoom) is not { } pipeline)
        {
            return false;
        }

        command = _waiting.First!.Value;
        _waiting.RemoveFirst();
        command.Serial = new SessionSerial(pipeline.Session.SessionId, pipeline.NextSerial);
        pipeline.NextSerial++;
        pipeline.InFlight.AddLast(command.Node);
        pipeline.UsedAt = now;
        return true;
    }

    /// <summary>
    /// Puts a command that was certainly not applied back among the waiting ones, at its position in the order of arrival, for another
    /// session.
    /// </summary>
    public void Return(RetryableCall command)
    {
        Remove(command);
        LinkedListNode<RetryableCall>? later = _waiting.First;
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

    /// <summary>Removes a command from the list that holds it, waiting or in flight, which frees its place in its session.</summary>
    public static void Remove(RetryableCall command) => command.Node.List?.Remove(command.Node);

    /// <summary>One session, with the commands that are in flight in it.</summary>
    private sealed class Pipeline(SessionGrant session)
    {
        /// <summary>The session's ID and limits, as the stream has granted them.</summary>
        public SessionGrant Session => session;

        /// <summary>The commands that have a serial of this session and no outcome yet, in the order of their serials.</summary>
        public LinkedList<RetryableCall> InFlight { get; } = [];

        /// <summary>The serial that the next command in this session gets.</summary>
        public ulong NextSerial { get; set; }

        /// <summary>When the session was opened or last given a command. It is taken to have expired one timeout later.</summary>
        public TimeSpan UsedAt { get; set; }

        /// <summary>
        /// True if the session can take another command without forgetting the result of the oldest one in flight, which a retry may need.
        /// </summary>
        public bool HasRoom
        {
            get
            {
                ulong oldestInFlight = InFlight.First?.Value.Serial.Serial ?? NextSerial;
                return NextSerial - oldestInFlight < (ulong)Math.Max(1, session.MaxResults);
            }
        }
    }
}
