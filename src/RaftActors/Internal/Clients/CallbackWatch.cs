using RaftActors.Configuration;
using RaftActors.Internal.MemberState;

namespace RaftActors.Internal.Clients;

/// <summary>
/// Recognizes a callback that waits for a request to its own stream. Making such a request is fine, so it cannot be refused up front. The
/// mistake shows when the request times out while the callback is still running.
/// </summary>
internal sealed class CallbackWatch(StreamContext member, RaftClock clock)
{
    public const string Mistake =
        "a state machine callback blocked on a proposal or query. The stream cannot answer until the callback returns, so do not use "
        + ".Result, .Wait() or .GetResult() there: start the request and return";

    [ThreadStatic]
    private static CallbackWatch? _current;

    private readonly StreamContext _member = member;
    private TimeSpan? _deadline;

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

    public void Enter() => _current = this;

    /// <summary>Returns <see cref="HasBlocked"/>.</summary>
    public bool Leave()
    {
        bool hasBlocked = HasBlocked;
        _current = null;
        _deadline = null;
        return hasBlocked;
    }
}
