using Akka.Actor;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node.FeatureHosting;

/// <summary>The actors and parts of a node through which the <see cref="FeatureHost"/> carries out effects.</summary>
internal sealed record FeaturePorts(
    IActorRef Self,
    MachineMailbox StateMachine,
    IActorRef SnapshotActor,
    MemberChannels Channels,
    Applying Applying,
    MemberHealth Health,
    SnapshotSchedule Snapshots,
    HeldLog Held,
    LocalBuilds Builds,
    Lazy<SnapshotStorage> Storage);
