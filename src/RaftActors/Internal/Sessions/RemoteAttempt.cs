using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Retries;
using RaftActors.Internal.Timing;
using RaftActors.Remoting;

namespace RaftActors.Internal.Sessions;

/// <summary>
/// An attempt on a member in another process. It travels in a batch of the <see cref="ClientLinks"/>, or as a message of its own, which
/// every release reads. A member of an earlier build is then asked again, under the names that it knows.
/// </summary>
internal sealed class RemoteAttempt(StreamCaller caller, Attempt attempt, in BatchedRequest request)
{
    private readonly BatchedRequest _request = request;

    public ref readonly BatchedRequest Request => ref _request;

    public Address Node => attempt.Member!;

    public bool IsRead => _request.Kind == BatchedKind.Query;

    /// <summary>The member has an answer of its own when the time is up, which says more than silence.</summary>
    public TimeSpan Limit => _request.Timeout + TimeSpan.FromTicks(_request.Timeout.Ticks / 4);

    /// <summary>The answer to its batch; null for silence.</summary>
    public void End(object? answer)
    {
        if (MayBeUnreadable(answer))
        {
            _ = ContinueAsync(Task.FromResult(answer!));
        }
        else
        {
            Report(answer);
        }
    }

    public void SendAlone() => _ = ContinueAsync(AskAsync(_request.Data));

    // An earlier build or release refuses a query that it cannot read like one that has thrown. Asking again is harmless in both cases.
    private bool MayBeUnreadable(object? answer) => (_request.Kind, answer)
        is (BatchedKind.Query, ReadFailed { CanRetry: false })
        or (BatchedKind.Command, ProposalRefused { Code: RefusalCode.VersionNotEffective });

    private void Report(object? answer) => caller.Report(attempt, IsRead ? answer as ReadAnswer : answer as ProposalAnswer);

    private async Task ContinueAsync(Task<object> first)
    {
        object? answer;
        try
        {
            answer = await first.ConfigureAwait(false);

            // Other forms are written by the application's serializers.
            await Scheduling.LeaveActorThread();
            if (MayBeUnreadable(answer))
            {
                answer = await caller.Format.AskAgainAsync(_request.Data, answer, AskAsync, AskWithAsync).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // A timeout, or the end of the actor system.
            answer = null;
        }

        Report(answer);
    }

    private async Task<object> AskAsync(ReadOnlyMemory<byte> data)
    {
        if (_request.IsTraced)
        {
            caller.SelectionOf(Node).Tell(new ClientTrace(_request.Session, _request.Span), ActorRefs.NoSender);
        }

        return await AskWithAsync(_request.Kind switch
        {
            BatchedKind.Query => new Query(data, _request.Consistency, _request.Timeout),
            BatchedKind.OpenSession => new OpenSession(Wait: _request.Timeout),
            _ => new Propose(data, Forward: _request.Forward, Timeout: _request.Timeout) { Session = _request.Session },
        }).ConfigureAwait(false);
    }

    private Task<object> AskWithAsync(object message) => caller.SelectionOf(Node).AskWithin<object>(message, Limit, caller.Codec.System);
}
