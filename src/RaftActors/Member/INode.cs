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
    /// <summary>What this member's actors share: the stream's definition and settings, its request gate and its published status.</summary>
    StreamLink Link { get; }

    /// <summary>
    /// This member's Raft protocol state and logic: its term, role and log. Null until the journal has been read. Only <see cref="Step"/>
    /// may change it.
    /// </summary>
    RaftCore Core { get; }

    /// <summary>The current time on the clock that all deadlines and the core use. It is not a date.</summary>
    TimeSpan Now { get; }

    /// <summary>The timers of the node's actor, whose messages arrive in its mailbox.</summary>
    ITimerScheduler Timers { get; }

    ILoggingAdapter Log { get; }

    /// <summary>True once the node has failed, is restarting or has been drained. The effects of the current step may still run.</summary>
    bool IsEnding { get; }

    /// <summary>
    /// Gives the core an input, and carries out the effects. If called during an effect, the input waits until the current effects are
    /// done.
    /// </summary>
    void Step(RaftInput input);

    /// <summary>Publishes an event to the subscribers of the actor system's event stream.</summary>
    void Publish(object streamEvent);

    /// <summary>
    /// Ends the node after a failure, because continuing could break a guarantee. <paramref name="isOfState"/> is true if the state machine
    /// or its store could not start, and the journal is not to blame.
    /// </summary>
    void Fail(string reason, Exception? cause, bool isOfState = false);

    /// <summary>Ends the node, so that it starts again at once with a new state machine.</summary>
    void Restart(string reason);
}
