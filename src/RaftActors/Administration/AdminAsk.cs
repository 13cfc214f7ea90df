using Akka.Actor;
using RaftActors.Internal.Common;

namespace RaftActors.Administration;

/// <summary>Akka's <c>Ask</c> keeps its time limit by the real clock. This one follows a virtual scheduler too.</summary>
internal static class AdminAsk
{
    /// <exception cref="AskTimeoutException">There was no answer in time.</exception>
    public static async Task<AdminReply> SendAsync(
        ActorSystem system, ActorSelection node, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using CancellationTokenSource late = new(timeout, ITimerSource.Of(system.Scheduler));
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            return await node.Ask<AdminReply>(new AdminRequest(verb), Timeout.InfiniteTimeSpan, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new AskTimeoutException($"Timeout after {timeout}");
        }
    }
}
