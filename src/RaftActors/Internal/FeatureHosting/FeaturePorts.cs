using Akka.Actor;
using RaftActors.Internal.Compaction;
using RaftActors.Internal.Health;
using RaftActors.Internal.Peers;
using RaftActors.Internal.Readers;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.FeatureHosting;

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
