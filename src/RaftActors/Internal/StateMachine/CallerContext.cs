using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Clients;

namespace RaftActors.Internal.StateMachine;

/// <summary>What the parts of one <see cref="MachineCaller"/> share. None of it changes.</summary>
internal sealed record CallerContext(
    StreamLink Link, RaftClock Clock, ILoggingAdapter Log, EventStream Events, IActorRef Node, MachineMailbox Self)
{
    public StreamId Id => Link.Id;

    public NodeId NodeId => Link.Self;
}
