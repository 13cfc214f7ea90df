using Akka.Actor;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Compatibility;

/// <summary>
/// Finds out which requests a node reads, by the actors that it has: every release answers Akka's <see cref="Identify"/>, where an unknown
/// message would be logged as an error. For use inside the actor that gets the answers.
/// </summary>
/// <param name="context">That actor's.</param>
/// <param name="node">The node.</param>
/// <param name="firstQuestion">The first of <see cref="Questions"/> numbers that no other probe uses.</param>
internal sealed class CapabilityProbe(IActorContext context, Address node, long firstQuestion)
{
    public const int Questions = 4;

    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(10);

    // A port opens before its extension is there, and Akka.Remote says "no" for a node that it cannot reach. So a missing child means an
    // earlier release only after its parent has answered.
    private static readonly (string Child, NodeReads? IfPresent, NodeReads? IfMissing)[] Steps =
    [
        ($"/{RequestBatch.Extensions}", NodeReads.Extensions, null),
        ("", null, NodeReads.Unknown),
        ($"/{RequestBatch.Extensions}", NodeReads.Extensions, null),
        ($"/{RequestBatch.Recipient}", NodeReads.Batches, NodeReads.SingleRequests),
    ];

    private TimeSpan _retry = FirstRetry;
    private TimeSpan _askAt = TimeSpan.MinValue;

    public NodeReads Reads { get; private set; }

    /// <summary>A node whose release is known is asked less and less often. True if it was asked.</summary>
    public bool AskIfDue(TimeSpan now)
    {
        if (now < _askAt)
        {
            return false;
        }

        _retry = Reads == NodeReads.Unknown ? FirstRetry : Backoff.Doubled(_retry, LongestRetry);
        _askAt = now + _retry;
        Ask(0);
        return true;
    }

    /// <summary>True if it answers this probe's last question.</summary>
    public bool Take(long question, bool isPresent)
    {
        if (question - firstQuestion is not (>= 0 and < Questions and long step))
        {
            return false;
        }

        if ((isPresent ? Steps[step].IfPresent : Steps[step].IfMissing) is not { } reads)
        {
            Ask(step + 1);
            return false;
        }

        (Reads, _askAt) = (reads, reads == NodeReads.Unknown && Reads != reads ? TimeSpan.MinValue : _askAt);
        return true;
    }

    private void Ask(long step) =>
        context.ActorSelection($"{node}/user/raft{Steps[step].Child}").Tell(new Identify(firstQuestion + step), context.Self);
}

internal enum NodeReads
{
    /// <summary>It has not answered, or runs no member.</summary>
    Unknown,

    /// <summary>Releases up to 0.3.0.</summary>
    SingleRequests,

    /// <summary>Release 0.4.0.</summary>
    Batches,

    /// <summary>Batches with <see cref="RequestBatch.Extensions"/>.</summary>
    Extensions,
}
