using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node;

/// <summary>The actors below a node, which it watches.</summary>
internal sealed class NodeChildren
{
    private readonly IActorContext _context;

    public NodeChildren(
        IActorContext context, StreamLink link, NodeEnvironment environment, MachineMailbox machine, Lazy<SnapshotStorage> storage)
    {
        _context = context;
        StateMachine = machine;
        Caller = Start(FsmCallerActor.Props(link, environment, machine), NodeSupervision.StateMachine);
        Journal = Start(LogActor.Props(link.Id, link.Self, environment, link.Settings), NodeSupervision.Journal);
        Snapshots = Start(SnapshotActor.Props(link, environment.Clock, storage), NodeSupervision.Snapshots);
    }

    public MachineMailbox StateMachine { get; }

    /// <summary>The <see cref="FsmCallerActor"/>.</summary>
    public IActorRef Caller { get; }

    public IActorRef Journal { get; }

    public IActorRef Snapshots { get; private set; }

    public IActorRef Election { get; private set; } = ActorRefs.Nobody;

    public IActorRef Start(Props props, string name) => _context.Watch(_context.ActorOf(props, name));

    public void StartElection(Props props) => Election = Start(props, "election");

    /// <summary>Stops a child whose end is no failure.</summary>
    public void Retire(IActorRef child) => _context.Stop(_context.Unwatch(child));

    /// <summary>Later messages for these two actors are dropped, so that they do not show as dead letters.</summary>
    public void StopTimersAndTransfers()
    {
        if (!Election.IsNobody())
        {
            _context.Stop(Election);
            _context.Stop(Snapshots);
            Election = Snapshots = ActorRefs.Nobody;
        }
    }
}
