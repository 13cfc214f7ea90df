using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Sends requests to a <see cref="RetryActor"/> so that each gets an answer, at once if the actor has stopped. Thread-safe.
/// </summary>
internal sealed class RetryHandle
{
    /// <summary>The refusal that all requests get once the actor has stopped or could not start; null until then.</summary>
    private volatile ProposalRefused? _refusal;

    /// <summary>The <see cref="RetryActor"/> that gets the requests; <c>Nobody</c> until it is started, and if it could not be.</summary>
    public IActorRef Actor { get; set; } = ActorRefs.Nobody;

    /// <summary>Starts an actor below <c>/user</c>. While the actor system terminates, the handle refuses everything instead.</summary>
    public static RetryHandle Start(ActorSystem system, Func<RetryHandle, Props> props)
    {
        RetryHandle handle = new();
        try
        {
            handle.Actor = system.ActorOf(props(handle));
        }
        catch (InvalidOperationException)
        {
            handle.End(RetryActor.ShuttingDown);
        }

        return handle;
    }

    /// <summary>
    /// Sends a request to the actor, or fails it at once if the actor has stopped. The check is repeated after sending, so that no request
    /// is left unanswered in a stopped mailbox. A request that has its answer already, as after a cancellation, is not sent.
    /// </summary>
    public void Send(ClientRequest request)
    {
        if (_refusal is null && !request.IsAnswered)
        {
            Actor.Tell(request, ActorRefs.NoSender);
        }

        // The actor may have stopped before the request arrived.
        if (_refusal is { } refusal)
        {
            request.Abandon(refusal.Reason, refusal.Code);
        }
    }

    /// <summary>Sends a call to the actor, and returns the task of its final answer.</summary>
    public Task<TAnswer> SendAsync<TAnswer>(AwaitedCall<TAnswer> call, CancellationToken cancellationToken)
    {
        Task<TAnswer> answer = call.WaitAsync(cancellationToken);
        Send(call);
        return answer;
    }

    /// <summary>Makes the handle refuse all further requests. The actor calls this when it stops, before its mailbox is emptied.</summary>
    public void End(ProposalRefused why) => _refusal = why;
}
