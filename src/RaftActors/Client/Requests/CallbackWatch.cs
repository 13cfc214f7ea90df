using RaftActors.Features.Machines;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>Knows the call that one instance of a state machine is in. Its caller writes, and any thread may read.</summary>
/// <remarks>
/// It also recognizes a callback that waits for a request to its own stream. Making such a request is fine, so it cannot be refused up
/// front. The mistake shows when the request times out while the callback is still running.
/// </remarks>
internal sealed class CallbackWatch(StreamContext member, RaftClock clock, DiskSpeed disk) : IRunningCommand
{
    public const string Mistake =
        "a state machine callback blocked on a proposal or query. The stream cannot answer until the callback returns, so do not use "
        + ".Result, .Wait() or .GetResult() there: start the request and return";

    [ThreadStatic]
    private static CallbackWatch? _current;

    private readonly StreamContext _member = member;
    private readonly Lock _gate = new();
    private MachineCallKind? _kind;
    private TimeSpan _since;
    private CommittedEntries? _entries;
    private Type? _type;
    private PendingRead? _read;
    private TimeSpan? _deadline;
    private bool _isAwaiting;
    private volatile string? _longWork;
    private volatile bool _isAbandoned;

    // The last long work since Enter. The store then has to commit what that has written, which takes long too.
    private string? _longWorkToStore;

    /// <summary>Nothing may follow the current call, which stays the current one even if it returns.</summary>
    public bool IsAbandoned => _isAbandoned;

    /// <summary>Null while the state machine is idle.</summary>
    public MachineCall? Call
    {
        get
        {
            lock (_gate)
            {
                return _kind is not { } kind ? null : new MachineCall(kind, clock.Now - _since, _entries?.Reached ?? LogIndex.Zero, _type)
                {
                    Read = kind == MachineCallKind.Query ? _read : null,
                    LongWork = _longWork,
                };
            }
        }
    }

    public bool HasBlocked => _deadline is { } deadline && clock.Now >= deadline;

    public static void OnRequest(StreamContext member, ClientRequest request)
    {
        if (_current is { } watch && watch._member == member)
        {
            watch._deadline ??= request.Deadline;
        }
    }

    /// <summary>Only a caller that waits gets these exceptions, whichever thread made the request.</summary>
    public static bool ComesFromWaiting(Exception? error) =>
        error is ProposalFailedException or ProposalCanceledException or QueryFailedException or SessionNotOpenedException
        || (error is not null && ComesFromWaiting(error.InnerException));

    /// <summary>A typed command or query is about to be handled on this thread.</summary>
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

    /// <summary>The command on this thread stores a part of a large write.</summary>
    public static void OnLargeWrite(int bytes) => _current?.NoteLargeWrite(bytes);

    public void Enter(MachineCallKind kind)
    {
        _current = this;
        _longWorkToStore = null;
        Begin(kind);
    }

    /// <summary>The previous call has returned, and this one begins.</summary>
    /// <exception cref="CallAbandonedException">The previous one was abandoned.</exception>
    public void Begin(MachineCallKind kind, CommittedEntries? entries = null, Type? type = null)
    {
        lock (_gate)
        {
            ThrowIfAbandoned();
            (_kind, _since, _entries, _type, _isAwaiting) = (kind, clock.Now, entries, type, false);
            _longWork = kind == MachineCallKind.Store ? _longWorkToStore : null;
        }
    }

    public void Begin(PendingRead read)
    {
        Begin(MachineCallKind.Query);
        _read = read;
    }

    /// <summary>A call within another one, until the result is disposed.</summary>
    public Scope During(MachineCallKind kind, CommittedEntries? entries = null)
    {
        Begin(kind, entries);
        return new Scope(this);
    }

    /// <param name="isAwaiting">The call is asynchronous, and has only given up its thread.</param>
    public void Leave(bool isAwaiting)
    {
        (_current, _deadline) = (null, null);
        lock (_gate)
        {
            _isAwaiting = isAwaiting;
            if (!isAwaiting && !_isAbandoned)
            {
                (_kind, _entries, _read) = (null, null, null);
            }
        }
    }

    public void ThrowIfAbandoned()
    {
        if (_isAbandoned)
        {
            throw new CallAbandonedException();
        }
    }

    /// <summary>Returns the call that is abandoned, now or earlier. One that only awaits does not hold up the last calls.</summary>
    public MachineCall? AbandonIfHung()
    {
        lock (_gate)
        {
            _isAbandoned |= !_isAwaiting && Call is { IsHung: true };
            return _isAbandoned ? Call : null;
        }
    }

    public ReadOnlyMemory<byte>? Find(LogIndex entry)
    {
        lock (_gate)
        {
            // A byte state machine may have enumerated its entries ahead, so any of this call can be the cause.
            return _kind == MachineCallKind.Command && (_type is null || _entries?.Reached == entry) ? _entries?.DataOf(entry) : null;
        }
    }

    public ReadOnlyMemory<byte>? Abandon(LogIndex entry)
    {
        lock (_gate)
        {
            ReadOnlyMemory<byte>? command = Find(entry);
            _isAbandoned |= command is not null;
            return command;
        }
    }

    private void NoteLargeWrite(int bytes) => disk.OnLargeWrite(clock.Now, bytes);

    internal readonly struct Scope(CallbackWatch watch) : IDisposable
    {
        public void Dispose() => watch.Begin(MachineCallKind.Callback);
    }
}
