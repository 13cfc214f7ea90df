using System.Diagnostics;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors;

/// <summary>
/// A client session (thesis section 6.3). A command that is proposed through it is applied exactly once, however often it has to be sent,
/// and is answered with the result of that one application. The session numbers its commands, retries them through leader changes, unknown
/// outcomes and overload, and sends keep-alives while it is idle. Thread-safe. Created by <see cref="RaftStream.OpenSessionAsync"/>;
/// dispose it, or it stays open until the stream stops on this node.
/// </summary>
/// <remarks>
/// Concurrent commands may be applied in any order. Where order matters, await each before the next, or set
/// <see cref="SessionOptions.MaxPipelined"/> to 1. A session ends when it is closed, when neither a command nor a keep-alive gets through
/// for its timeout, or when it is evicted for others (<c>max-sessions</c>). Then open another; a command that was answered with
/// <see cref="OutcomeUnknown"/> may have been applied.
/// </remarks>
public sealed class RaftSession : IAsyncDisposable
{
    private readonly StreamLink _link;
    private readonly RaftClock _clock;
    private readonly RetryHandle _actor;
    private volatile bool _isOver;

    internal RaftSession(StreamLink link, RaftClock clock, RetryHandle actor, SessionGrant grant)
    {
        _link = link;
        _clock = clock;
        _actor = actor;
        Grant = grant;
    }

    /// <summary>The session's ID; never 0.</summary>
    public ulong Id => Grant.SessionId;

    /// <summary>How long the session may stay unused before it expires.</summary>
    public TimeSpan Timeout => Grant.Timeout;

    /// <summary>The session's ID and limits.</summary>
    public SessionGrant Grant { get; }

    /// <summary>True when the session is known to have ended; it accepts no more commands.</summary>
    public bool IsOver => _isOver;

    /// <summary>
    /// Proposes a command, and retries until its outcome is certain or the timeout expires. The answer is <see cref="OutcomeUnknown"/> only
    /// if the timeout expires, the session ends or the stream stops on this node, and an attempt may have reached a log. The command is not
    /// retried after that.
    /// </summary>
    /// <param name="data">The bytes; copied before this method returns.</param>
    /// <param name="timeout">
    /// How long to retry, including the wait for other commands of this session; null for the stream's <c>client-timeout</c>.
    /// </param>
    /// <param name="key">See <see cref="ProposeOptions.Key"/>.</param>
    /// <param name="cancellationToken">
    /// Stops retrying; <see cref="ProposalCanceledException"/> says whether the command may have been applied.
    /// </param>
    public Task<ProposalAnswer> ProposeAsync(ReadOnlyMemory<byte> data, TimeSpan? timeout = null, ulong key = 0, CancellationToken cancellationToken = default)
    {
        if (ProposalCheck.Refusal(data.Length, Term.Zero, timeout, _link.Settings) is { } refusal)
        {
            return Task.FromResult<ProposalAnswer>(refusal);
        }

        AwaitedCall<ProposalAnswer> command = new(CallKind.Command, data.ToArray())
        {
            Key = key,
            Job = JobRun.Current,
            Deadline = _clock.Now + (timeout ?? _link.Settings.ClientTimeout),
            Span = RaftTrace.IsOn && Activity.Current is { } caller ? caller.Context : default,
        };
        Task<ProposalAnswer> answer = command.WaitAsync(cancellationToken);
        if (!command.IsAnswered && _link.Gate.TryCount(command))
        {
            _actor.Send(command);
        }

        return answer;
    }

    /// <summary>
    /// Waits for the pending commands, then closes the session to free its resources. If that does not succeed within the stream's
    /// <c>client-timeout</c>, the session expires later.
    /// </summary>
    public Task CloseAsync()
    {
        PendingSessionClose close = new() { Deadline = _clock.Now + _link.Settings.ClientTimeout };
        _actor.Send(close);
        return close.Task;
    }

    /// <summary>The same as <see cref="CloseAsync"/>.</summary>
    public ValueTask DisposeAsync() => new(CloseAsync());

    /// <inheritdoc/>
    public override string ToString() => $"session {Id} of stream {_link.Id}";

    internal void MarkOver() => _isOver = true;
}
