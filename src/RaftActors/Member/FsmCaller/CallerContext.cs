using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>What the parts of one <see cref="MachineCaller"/> share. None of it changes.</summary>
internal sealed record CallerContext(
    StreamLink Link, RaftClock Clock, ILoggingAdapter Log, EventStream Events, IActorRef Node, MachineMailbox Self)
{
    public StreamId Id => Link.Id;

    public NodeId NodeId => Link.Self;
}
