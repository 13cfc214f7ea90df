using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// What the parts of one <see cref="MachineCaller"/> share; none of it changes. <c>Node</c> is the member's <c>NodeActor</c>, and
/// <c>Self</c> is the mailbox in which the parts run.
/// </summary>
internal sealed record CallerContext(
    StreamLink Link, RaftClock Clock, ILoggingAdapter Log, EventStream Events, IActorRef Node, MachineMailbox Self)
{
    /// <summary>The stream that the state machine belongs to.</summary>
    public StreamId Id => Link.Id;

    /// <summary>The ID of this member.</summary>
    public NodeId NodeId => Link.Self;
}
