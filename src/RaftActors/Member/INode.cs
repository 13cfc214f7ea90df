using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members;

/// <summary>
/// What the parts of a node share: the core, the one way to change it, and the clock. <c>NodeActor</c> implements it; a test
/// stands in for the actor with a core of its own.
/// </summary>
internal interface INode
{
    StreamLink Link { get; }

    /// <summary>Null until the journal has been read.</summary>
    RaftCore Core { get; }

    TimeSpan Now { get; }

    ITimerScheduler Timers { get; }

    ILoggingAdapter Log { get; }

    /// <summary>The node has failed, restarts or has been drained. The effects of the current step may still run.</summary>
    bool IsEnding { get; }

    /// <summary>Gives the core an input and carries out the effects. Within an effect, the input waits until the effects before it are done.</summary>
    void Step(RaftInput input);

    /// <summary>Tells everybody in the actor system who subscribes to events of this type.</summary>
    void Publish(object streamEvent);

    /// <summary>Ends the node for good: going on could break a promise. <c>NodeFailed</c> explains the arguments.</summary>
    void Fail(string reason, Exception? cause, bool isOfState = false);

    /// <summary>Ends the node, so that it starts again at once with a new state machine.</summary>
    void Restart(string reason);
}
