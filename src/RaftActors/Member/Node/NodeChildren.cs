using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node;

/// <summary>Starts and holds the child actors of a <see cref="NodeActor"/>, which watches each of them for termination.</summary>
internal sealed class NodeChildren
{
    /// <summary>The context of the node's actor, in which the children are started and watched.</summary>
    private readonly IActorContext _context;

    /// <summary>
    /// Starts the actors of the state machine, the journal and the snapshots. The election actor follows in <see cref="StartElection"/>,
    /// once the channels to the peers exist.
    /// </summary>
    public NodeChildren(
        IActorContext context, StreamLink link, NodeEnvironment environment, MachineMailbox machine, Lazy<SnapshotStorage> storage)
    {
        _context = context;
        StateMachine = machine;
        Caller = Start(FsmCallerActor.Props(link, environment, machine), NodeSupervision.StateMachine);
        Journal = Start(LogActor.Props(link.Id, link.Self, environment, link.Settings), NodeSupervision.Journal);
        Snapshots = Start(SnapshotActor.Props(link, environment.Clock, storage), NodeSupervision.Snapshots);
    }

    /// <summary>The queue through which the node sends committed entries, reads and all other work to the state machine.</summary>
    public MachineMailbox StateMachine { get; }

    /// <summary>
    /// The <see cref="FsmCallerActor"/>, which represents the state machine in the actor tree, so that the node notices its end. Work goes
    /// to <see cref="StateMachine"/> instead.
    /// </summary>
    public IActorRef Caller { get; }

    /// <summary>
    /// The <see cref="LogActor"/>, which replays the journal at the start, reads entries back, and writes events unless the journal is the
    /// write-ahead log.
    /// </summary>
    public IActorRef Journal { get; }

    /// <summary>
    /// The <see cref="SnapshotActor"/>, which stores, sends and receives snapshots. <c>Nobody</c> after
    /// <see cref="StopTimersAndTransfers"/>.
    /// </summary>
    public IActorRef Snapshots { get; private set; }

    /// <summary>
    /// The election actor, which runs the protocol's timers and vote rounds. <c>Nobody</c> before <see cref="StartElection"/> and after
    /// <see cref="StopTimersAndTransfers"/>.
    /// </summary>
    public IActorRef Election { get; private set; } = ActorRefs.Nobody;

    /// <summary>Starts a child of the node and watches it, so that the node gets a <c>Terminated</c> if the child ends.</summary>
    public IActorRef Start(Props props, string name) => _context.Watch(_context.ActorOf(props, name));

    /// <summary>Starts the child that runs the protocol's timers and vote rounds.</summary>
    public void StartElection(Props props) => Election = Start(props, "election");

    /// <summary>Stops a child on purpose. It is unwatched first, so that the node does not take its end for a failure.</summary>
    public void Retire(IActorRef child) => _context.Stop(_context.Unwatch(child));

    /// <summary>
    /// Stops the election and snapshot actors, if they still run. Their references become <c>Nobody</c>, so that later messages for them
    /// are dropped and do not show as dead letters.
    /// </summary>
    public void StopTimersAndTransfers()
    {
        if (!Election.IsNobody())
        {
            _context.Stop(Election);
            _context.Stop(Snapshots);
            Election = ActorRefs.Nobody;
            Snapshots = ActorRefs.Nobody;
        }
    }
}
