using RaftActors.Features.Machines;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// Tracks the call that one instance of a state machine is in, so that a call that hangs can be reported and abandoned. The state machine's
/// mailbox writes it, and any thread may read it.
/// </summary>
/// <remarks>
/// It also recognizes a callback that waits for a request to its own stream. Making such a request is fine, so it cannot be refused up
/// front. The mistake shows when the request times out while the callback is still running.
/// </remarks>
internal sealed class CallbackWatch(StreamContext member, RaftClock clock, DiskSpeed disk) : IRunningCommand
{
    /// <summary>The explanation for logs and errors when a callback has blocked on a request to its own stream.</summary>
    public const string Mistake =
        "a state machine callback blocked on a proposal or query. The stream cannot answer until the callback returns, so do not use "
        + ".Result, .Wait() or .GetResult() there: start the request and return";

    /// <summary>The watch of the state machine whose message this thread is handling; null on any other thread.</summary>
    [ThreadStatic]
    private static CallbackWatch? _current;

    /// <summary>The member that this state machine belongs to, by which requests to its own stream are recognized.</summary>
    private readonly StreamContext _member = member;

    /// <summary>Guards the description of the current call, which other threads read.</summary>
    private readonly Lock _lock = new();

    /// <summary>The kind of the current call; null while the state machine is idle.</summary>
    private MachineCallKind? _kind;

    /// <summary>When the state machine's current call began, on the member's clock. Its duration tells whether it hangs.</summary>
    private TimeSpan _since;

    /// <summary>The entries that the current call applies; null for any other call.</summary>
    private CommittedEntries? _entries;

    /// <summary>The type of the typed command or query that is being handled; null until it is decoded, and for other calls.</summary>
    private Type? _type;

    /// <summary>The read whose query was started last. It is meaningful only while the current call is a query.</summary>
    private PendingRead? _read;

    /// <summary>
    /// The deadline of the first request that the current message's callbacks have made to their own stream; null if they have made none.
    /// If they still run after it, they have probably blocked on that request, which cannot be answered until they return.
    /// </summary>
    private TimeSpan? _ownRequestDeadline;

    /// <summary>True while an asynchronous call has given up its thread. Such a call does not count as hung.</summary>
    private bool _isAwaiting;

    /// <summary>
    /// The name of the current call's work if it may take long by its nature, such as "migration" or "large write", so that the member's
    /// health does not take it for a hung command; otherwise null.
    /// </summary>
    private volatile string? _longWork;

    /// <summary>Set for good when the runtime gives up on the current call, because it hangs or its entry is skipped.</summary>
    private volatile bool _isAbandoned;

    /// <summary>
    /// The name of the last command in the current mailbox message that may take long by its nature, such as "migration"; null if there was
    /// none. The store's commit of what that command wrote takes long too, so it gets the same name, and is not taken for a hung call.
    /// </summary>
    private string? _longWorkToStore;

    /// <summary>
    /// True if the runtime has given up on the current call. No other call may follow, and it is still reported as the current one after it
    /// returns.
    /// </summary>
    public bool IsAbandoned => _isAbandoned;

    /// <summary>Describes the current call, with its kind and duration; null while the state machine is idle. Thread-safe.</summary>
    public MachineCall? Call
    {
        get
        {
            lock (_lock)
            {
                if (_kind is not { } kind)
                {
                    return null;
                }

                return new MachineCall(kind, clock.Now - _since, _entries?.Reached ?? LogIndex.Zero, _type)
                {
                    Read = kind == MachineCallKind.Query ? _read : null,
                    LongWork = _longWork,
                };
            }
        }
    }

    /// <summary>
    /// True if a callback has made a request to its own stream, and the message is still being handled after that request's deadline. The
    /// callback has then probably waited for the answer.
    /// </summary>
    public bool HasBlocked => _ownRequestDeadline is { } deadline && clock.Now >= deadline;

    /// <summary>
    /// Notes the deadline of a request if it is made from a callback of the same member's state machine, for <see cref="HasBlocked"/>.
    /// </summary>
    public static void OnRequest(StreamContext member, ClientRequest request)
    {
        if (_current is { } watch && watch._member == member)
        {
            watch._ownRequestDeadline ??= request.Deadline;
        }
    }

    /// <summary>
    /// True if an exception, or an inner one, reports a failed proposal, query or session. Only code that waits for a request gets those,
    /// so it shows that a callback has blocked.
    /// </summary>
    public static bool ComesFromWaiting(Exception? error) =>
        error is ProposalFailedException or ProposalCanceledException or QueryFailedException or SessionNotOpenedException
        || (error is not null && ComesFromWaiting(error.InnerException));

    /// <summary>
    /// Records the type of the command or query that is about to be handled on this thread, and restarts the call's timer. So a call that
    /// hangs can be reported with its type. It records nothing unless a watched state machine is in a command or query on this thread, and
    /// returns the request unchanged.
    /// </summary>
    /// <param name="request">The command or query.</param>
    /// <param name="longWork">See <see cref="MachineCall.LongWork"/>.</param>
    public static object OnDecoded(object request, string? longWork = null)
    {
        if (_current is { _kind: MachineCallKind.Command or MachineCallKind.Query } watch)
        {
            watch.Begin(watch._kind.Value, watch._entries, request?.GetType());
            watch._longWork = longWork;
            watch._longWorkToStore = longWork ?? watch._longWorkToStore;
        }

        return request!;
    }

    /// <summary>
    /// Tells the measurement of the disk's speed that the command on this thread stores a part of a large write. Such a write keeps the
    /// disk busy, which must not be taken for a slow disk.
    /// </summary>
    public static void OnLargeWrite(int bytes) => _current?.NoteLargeWrite(bytes);

    /// <summary>Begins to watch a message of the mailbox on this thread, as a call of this kind. <see cref="Leave"/> ends it.</summary>
    public void Enter(MachineCallKind kind)
    {
        _current = this;
        _longWorkToStore = null;
        Begin(kind);
    }

    /// <summary>Records that the previous call has returned, and that a call of this kind begins now.</summary>
    /// <exception cref="CallAbandonedException">The previous one was abandoned.</exception>
    public void Begin(MachineCallKind kind, CommittedEntries? entries = null, Type? type = null)
    {
        lock (_lock)
        {
            ThrowIfAbandoned();
            _since = clock.Now;
            _kind = kind;
            _entries = entries;
            _type = type;
            _isAwaiting = false;
            _longWork = kind == MachineCallKind.Store ? _longWorkToStore : null;
        }
    }

    /// <summary>
    /// Records that the state machine begins this read's query now, so that a report of a long call can tell whether its caller still
    /// waits.
    /// </summary>
    public void Begin(PendingRead read)
    {
        Begin(MachineCallKind.Query);
        _read = read;
    }

    /// <summary>
    /// Records that the state machine is in a call of this kind, so that a hang is reported under it. Disposing the result sets the kind to
    /// <see cref="MachineCallKind.Callback"/> for the rest of the current message.
    /// </summary>
    public Scope During(MachineCallKind kind, CommittedEntries? entries = null)
    {
        Begin(kind, entries);
        return new Scope(this);
    }

    /// <summary>
    /// Ends the watch of a message on this thread. The call stays the current one if it is asynchronous and unfinished, or was abandoned.
    /// </summary>
    /// <param name="isAwaiting">The call is asynchronous, and has only given up its thread.</param>
    public void Leave(bool isAwaiting)
    {
        _current = null;
        _ownRequestDeadline = null;
        lock (_lock)
        {
            _isAwaiting = isAwaiting;
            if (!isAwaiting && !_isAbandoned)
            {
                _kind = null;
                _entries = null;
                _read = null;
            }
        }
    }

    /// <summary>
    /// Throws if the runtime has given up on this state machine, so that nothing is answered or committed after a late return.
    /// </summary>
    public void ThrowIfAbandoned()
    {
        if (_isAbandoned)
        {
            throw new CallAbandonedException();
        }
    }

    /// <summary>
    /// Gives up on the state machine's current call if it hangs, so that a member that stops or restarts need not wait for it. Returns the
    /// call that is abandoned, now or earlier; otherwise null. A call that only awaits is left alone, because it does not hold up the state
    /// machine's final callbacks.
    /// </summary>
    public MachineCall? AbandonIfHung()
    {
        lock (_lock)
        {
            _isAbandoned |= !_isAwaiting && Call is { IsHung: true };
            return _isAbandoned ? Call : null;
        }
    }

    /// <summary>Returns the bytes of the command at this index if the state machine may be running it right now; otherwise null.</summary>
    public ReadOnlyMemory<byte>? Find(LogIndex entry)
    {
        lock (_lock)
        {
            // A byte state machine may have enumerated its entries ahead, so any of this call can be the cause.
            return _kind == MachineCallKind.Command && (_type is null || _entries?.Reached == entry) ? _entries?.DataOf(entry) : null;
        }
    }

    /// <summary>
    /// Abandons the current call if it is running the command at this index, so that the entry can be skipped. Returns that command, or
    /// null if nothing was abandoned.
    /// </summary>
    public ReadOnlyMemory<byte>? Abandon(LogIndex entry)
    {
        lock (_lock)
        {
            ReadOnlyMemory<byte>? command = Find(entry);
            _isAbandoned |= command is not null;
            return command;
        }
    }

    /// <summary>
    /// Passes a large write, with the current time, to the measurement of the disk's speed, so that a busy disk is not taken for a slow
    /// one.
    /// </summary>
    private void NoteLargeWrite(int bytes) => disk.OnLargeWrite(clock.Now, bytes);

    /// <summary>The duration of a call that <see cref="During"/> has begun. Disposing it throws if that call was abandoned.</summary>
    internal readonly struct Scope(CallbackWatch watch) : IDisposable
    {
        /// <summary>Ends the call, so that the rest of the message counts as a callback. It throws if the call was abandoned.</summary>
        public void Dispose() => watch.Begin(MachineCallKind.Callback);
    }
}
