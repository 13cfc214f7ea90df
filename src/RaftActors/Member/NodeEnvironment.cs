using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members;

/// <summary>What the actors of all streams of one actor system share.</summary>
internal sealed record NodeEnvironment(
    RaftSettings Settings,
    IPeerTransport Transport,
    PeerTraffic Traffic,
    RaftClock Clock,
    int MaxFrameBytes,
    string JournalPlugin,
    string SnapshotPlugin)
{
    /// <summary>Where the actors draw from.</summary>
    public RaftRandomness Randomness { get; } = new(Settings.RandomSeed);

    /// <summary>How snapshot stores are asked. A simulation, in which nothing may wait on another thread, puts its own way here.</summary>
    public Func<IActorRef, object, TimeSpan, Task<object>> AskSnapshotStore { get; set; } = static (store, request, timeout) => store.Ask<object>(request, timeout);

    /// <summary>Where state machines keep their state on disk; null if no durable folder is known.</summary>
    public string? StateDirectory { get; init; }

    /// <summary>Null without a <see cref="StateDirectory"/>, and in virtual time unless a test sets it before the first stream.</summary>
    public NodeCrashes? Crashes { get; set; }

    public AbsentStreams Absent { get; init; } = new();

    /// <summary>Who may read a page of its journal at the start.</summary>
    public ReplayTurns ReplayTurns { get; } = new();

    /// <summary>How the streams use their journal; known once its plugin is loaded.</summary>
    public Lazy<JournalAccess>? Journal { get; init; }

    /// <summary>Who is missed, by any stream.</summary>
    public MissingAddresses Missing { get; } = new(Settings.Remoting.LogInterval);

    public NodeResources Resources { get; } = new();

    public ResultCache Results { get; } = new(Clock, ResultCache.DefaultMaxBytes);

    public CheckpointPace Checkpoints { get; } = new(Clock);

    public LocalCatalogs Catalogs { get; } = new();

    /// <summary>Sends and receives the node heartbeats.</summary>
    public IActorRef Heartbeats { get; set; } = ActorRefs.Nobody;

    public ProcessPauses Pauses { get; } = new();

    /// <summary>Who looks at a member's core; null, as in production, for nobody.</summary>
    public Func<StreamLink, ICoreWatcher?>? WatcherOf { get; set; }
}
