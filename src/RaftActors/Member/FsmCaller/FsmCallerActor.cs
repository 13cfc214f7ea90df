using System.Runtime.ExceptionServices;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Stands for a <see cref="MachineMailbox"/> in the supervision tree, and holds its dispatcher. It runs no user code itself: Akka cannot
/// stop an actor that is stuck in a message, nor any of its ancestors.
/// </summary>
[LogCategory("RaftActors.StateMachine")]
internal sealed class FsmCallerActor(StreamLink link, NodeEnvironment environment, MachineMailbox mailbox) : UntypedActor
{
    public static Props Props(StreamLink link, NodeEnvironment environment, MachineMailbox mailbox) =>
        ActorProps.Of(() => new FsmCallerActor(link, environment, mailbox)).WithDispatcher(link.Settings.StateMachineDispatcher);

    protected override void PreStart()
    {
        CallerContext context =
            new(link, environment.Clock, StreamLog.Of(Context, link.Definition), Context.System.EventStream, Context.Parent, mailbox);
        mailbox.Start(new MachineCaller(context, environment, Context.System.Scheduler), Context.Dispatcher, Self);
    }

    protected override void PostStop() => mailbox.Close();

    protected override void OnReceive(object message)
    {
        (message as ExceptionDispatchInfo)?.Throw();
        Unhandled(message);
    }
}
