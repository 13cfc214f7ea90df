using Akka.Actor;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Finds out whether a node takes batches of requests yet. Its port opens before its actors are there, and a request that arrived then
/// would be lost with an unknown outcome. For use inside the actor that gets the answers.
/// </summary>
/// <param name="context">That actor's.</param>
/// <param name="node">The node.</param>
/// <param name="question">A number that no other probe uses.</param>
internal sealed class GatewayProbe(IActorContext context, Address node, long question)
{
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(10);

    private TimeSpan _retry = FirstRetry;
    private TimeSpan _askAt = TimeSpan.MinValue;

    /// <summary>The node's latest answer was that it takes batches.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>A node that takes batches is asked less and less often. True if it was asked.</summary>
    public bool AskIfDue(TimeSpan now)
    {
        if (now < _askAt)
        {
            return false;
        }

        _retry = IsOpen ? Backoff.Doubled(_retry, LongestRetry) : FirstRetry;
        _askAt = now + _retry;
        context.ActorSelection($"{node}/user/raft/{RequestBatch.Extensions}").Tell(new Identify(question), context.Self);
        return true;
    }

    /// <summary>True if it answers this probe's question.</summary>
    public bool Take(long answered, bool isPresent)
    {
        if (answered != question)
        {
            return false;
        }

        if (IsOpen && !isPresent)
        {
            _askAt = TimeSpan.MinValue;
        }

        IsOpen = isPresent;
        return true;
    }
}
