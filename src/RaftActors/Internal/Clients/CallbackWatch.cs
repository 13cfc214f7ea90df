using RaftActors.Configuration;
using RaftActors.Internal.MemberState;

namespace RaftActors.Internal.Clients;

/// <summary>Knows the call that one instance of a state machine is in. Its caller writes, and any thread may read.</summary>
/// <remarks>
/// It also recognizes a callback that waits for a request to its own stream. Making such a request is fine, so it cannot be refused up
/// front. The mistake shows when the request times out while the callback is still running.
/// </remarks>
internal sealed class CallbackWatch(StreamContext member, RaftClock clock)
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
    private TimeSpan? _deadline;

    /// <summary>Null while the state machine is idle.</summary>
    public MachineCall? Call
    {
        get
        {
            lock (_gate)
            {
                return _kind is { } kind ? new MachineCall(kind, clock.Now - _since, _entries?.Reached ?? LogIndex.Zero, _type) : null;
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
    public static object OnDecoded(object request)
    {
        if (_current is { _kind: MachineCallKind.Command or MachineCallKind.Query } watch)
        {
            watch.Begin(watch._kind.Value, watch._entries, request?.GetType());
        }

        return request!;
    }

    public void Enter(MachineCallKind kind)
    {
        _current = this;
        Begin(kind);
    }

    /// <summary>The previous call has returned, and this one begins.</summary>
    public void Begin(MachineCallKind kind, CommittedEntries? entries = null, Type? type = null)
    {
        lock (_gate)
        {
            (_kind, _since, _entries, _type) = (kind, clock.Now, entries, type);
        }
    }

    /// <summary>A call within another one, until the result is disposed.</summary>
    public Scope During(MachineCallKind kind, CommittedEntries? entries = null)
    {
        Begin(kind, entries);
        return new Scope(this);
    }

    /// <summary>Returns <see cref="HasBlocked"/>.</summary>
    public bool Leave()
    {
        bool hasBlocked = HasBlocked;
        _current = null;
        _deadline = null;
        lock (_gate)
        {
            (_kind, _entries) = (null, null);
        }

        return hasBlocked;
    }

    internal readonly struct Scope(CallbackWatch watch) : IDisposable
    {
        public void Dispose() => watch.Begin(MachineCallKind.Callback);
    }
}
