using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>The way to a <see cref="RetryActor"/>. Every request gets an answer, at once if the actor has stopped. Thread-safe.</summary>
internal sealed class RetryHandle
{
    private volatile ProposalRefused? _refusal;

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

    public Task<TAnswer> SendAsync<TAnswer>(AwaitedCall<TAnswer> call, CancellationToken cancellationToken)
    {
        Task<TAnswer> answer = call.WaitAsync(cancellationToken);
        Send(call);
        return answer;
    }

    /// <summary>Called by the actor when it stops, before its mailbox is emptied.</summary>
    public void End(ProposalRefused why) => _refusal = why;
}
