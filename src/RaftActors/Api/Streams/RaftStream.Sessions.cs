using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Sessions;

namespace RaftActors;

// Client sessions: exactly once.
public sealed partial class RaftStream
{
    /// <summary>
    /// Opens a client session, which retries each command until its outcome is certain, and applies it exactly once (thesis section 6.3).
    /// </summary>
    /// <param name="options">Timeouts and the pipelining limit; null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting; a session that was opened nevertheless is closed again.</param>
    /// <exception cref="SessionNotOpenedException">It could not be opened in time, or the stream has stopped here.</exception>
    public Task<RaftSession> OpenSessionAsync(SessionOptions? options = null, CancellationToken cancellationToken = default) =>
        OpenSession(options ?? SessionOptions.Default, null, 1, cancellationToken);

    /// <summary>
    /// Resumes a session that was opened earlier through any member, for instance by this client before it restarted. Only one client may
    /// use a session at a time.
    /// </summary>
    /// <param name="grant">The session's <see cref="RaftSession.Grant"/>.</param>
    /// <param name="nextSerial">A number above all serials that were used in it.</param>
    /// <param name="options">Timeouts and the pipelining limit; null for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="SessionNotOpenedException">There is no such session any more, or that could not be determined in time.</exception>
    public Task<RaftSession> ResumeSessionAsync(SessionGrant grant, ulong nextSerial, SessionOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(grant);
        ArgumentOutOfRangeException.ThrowIfZero(nextSerial);
        return OpenSession(options ?? SessionOptions.Default, grant, nextSerial, cancellationToken);
    }

    /// <summary>
    /// Opens, keeps alive or closes a session for a client that assigns its own serials and proposes with
    /// <see cref="ProposeOptions.Session"/>, such as one that switches between members or persists its serials.
    /// <see cref="SessionGrant.Of"/> reads the answer to <see cref="RaftActors.OpenSession"/>.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Withdraws the request while it is queued; after that, only stops waiting.</param>
    public Task<ProposalAnswer> RequestAsync(SessionRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (cancellationToken.IsCancellationRequested)
        {
            return CancelledTask(cancellationToken);
        }

        if (request.Refusal() is { } refusal)
        {
            return Task.FromResult<ProposalAnswer>(refusal);
        }

        byte[] control = request.ToControl(_link.Settings).Encode();
        LocalProposal proposal = new(control, ProposeOptions.Default, _link.Gate.Clients.UsesConsensusThread)
        {
            Kind = EntryKind.Session,
            Deadline = _clock.Now + (request.Wait ?? _link.Settings.ClientTimeout),
        };
        _link.Gate.Submit(proposal);
        return cancellationToken.CanBeCanceled ? proposal.WaitAsync(cancellationToken) : proposal.Task;
    }

    /// <summary>
    /// Checks the options, and asks the stream's actor to open a new session, or to resume the one that <paramref name="resume"/> names.
    /// </summary>
    private Task<RaftSession> OpenSession(SessionOptions options, SessionGrant? resume, ulong nextSerial, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxPipelined, 1, nameof(options));
        if (options.Timeout is { } timeout)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.FromMilliseconds(1), nameof(options));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, SessionLimits.LongestTimeout, nameof(options));
        }

        PendingSession session = new(Id, options, resume, nextSerial) { Deadline = _clock.Now + (options.OpenTimeout ?? _link.Settings.ClientTimeout) };
        _link.Gate.HandToStream(session);
        return cancellationToken.CanBeCanceled ? WaitOrCancelAsync(session, cancellationToken) : session.Task;
    }

    /// <summary>Waits for a session to open, and cancels that request if the token is cancelled first.</summary>
    private static async Task<RaftSession> WaitOrCancelAsync(PendingSession session, CancellationToken cancellationToken)
    {
        CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(static (s, token) => ((PendingSession)s!).Cancel(token), session);
        try
        {
            return await session.Task.ConfigureAwait(false);
        }
        finally
        {
            registration.Unregister();
        }
    }
}
