using Akka.Actor;

namespace RaftActors.Internal.Timing;

/// <summary>Akka's <c>Ask</c> keeps its time limit by the real clock. This one follows a virtual scheduler too.</summary>
internal static class TimedAsk
{
    /// <exception cref="AskTimeoutException">There was no answer in time.</exception>
    public static Task<T> AskWithin<T>(
        this ActorSelection to, object message, TimeSpan limit, ActorSystem system, CancellationToken cancellationToken = default) =>
        system.Scheduler is ITimerSource timers
            ? AskAsync<T>(to, message, limit, timers.Time, cancellationToken)
            : to.Ask<T>(message, limit, cancellationToken);

    private static async Task<T> AskAsync<T>(ActorSelection to, object message, TimeSpan limit, TimeProvider time, CancellationToken token)
    {
        using CancellationTokenSource late = new(limit, time);
        using CancellationTokenSource any = CancellationTokenSource.CreateLinkedTokenSource(late.Token, token);
        try
        {
            return await to.Ask<T>(message, Timeout.InfiniteTimeSpan, any.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            throw new AskTimeoutException($"Timeout after {limit}");
        }
    }
}
