using System.Runtime.ExceptionServices;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Represents a <see cref="MachineMailbox"/> in the supervision tree, and holds its dispatcher. The actor runs no user code itself, because
/// Akka cannot stop an actor that is stuck in a message, nor any of its ancestors.
/// </summary>
[LogCategory("RaftActors.StateMachine")]
internal sealed class FsmCallerActor(StreamLink link, NodeEnvironment environment, MachineMailbox mailbox) : UntypedActor
{
    /// <summary>Creates the props of the actor, which runs on the stream's state machine dispatcher.</summary>
    public static Props Props(StreamLink link, NodeEnvironment environment, MachineMailbox mailbox) =>
        ActorProps.Of(() => new FsmCallerActor(link, environment, mailbox)).WithDispatcher(link.Settings.StateMachineDispatcher);

    /// <summary>
    /// Creates the <see cref="MachineCaller"/>, and starts the mailbox on this actor's dispatcher. The parent is the <c>NodeActor</c>.
    /// </summary>
    protected override void PreStart()
    {
        CallerContext context =
            new(link, environment.Clock, StreamLog.Of(Context, link.Definition), Context.System.EventStream, Context.Parent, mailbox);
        mailbox.Start(new MachineCaller(context, environment, Context.System.Scheduler), Context.Dispatcher, Self);
    }

    /// <summary>
    /// Closes the mailbox, which drops its waiting messages. The stream's actor has the state machine shut down afterwards.
    /// </summary>
    protected override void PostStop() => mailbox.Close();

    /// <summary>
    /// Rethrows an exception that the mailbox has caught, so that the actor's supervisor sees the failure. No other message is expected,
    /// because the node sends straight to the mailbox.
    /// </summary>
    protected override void OnReceive(object message)
    {
        (message as ExceptionDispatchInfo)?.Throw();
        Unhandled(message);
    }
}
