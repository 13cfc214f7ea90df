using Akka.Configuration;

namespace RaftActors.TestKit;

/// <summary>The options of a <see cref="LocalCluster"/>.</summary>
public sealed record LocalClusterOptions
{
    /// <summary>Creates an empty state machine for a member; called at each start of that member. Null for a typed one.</summary>
    public Func<NodeId, IStateMachine>? StateMachine { get; init; }

    /// <summary>The same for an <see cref="IStateMachine{TCommand, TResult}"/>; the member's serializers carry its commands.</summary>
    public Func<NodeId, object>? TypedStateMachine { get; init; }

    /// <summary>How many members, from 1 to 15; their ids are 1, 2, 3...</summary>
    public int Members { get; init; } = 3;

    /// <summary>What each member is at the start; null: all are voters. At least one must be.</summary>
    public Func<NodeId, MemberKind>? Kind { get; init; }

    /// <summary>The election priority of each member; null for equal priorities.</summary>
    public Func<NodeId, int>? Priority { get; init; }

    /// <summary>The seed of all random choices. Null: the number in the environment variable RAFT_SEED, or a fresh one.</summary>
    public ulong? Seed { get; init; }

    /// <summary>How the network behaves until told otherwise.</summary>
    public LocalNetworkOptions Network { get; init; } = new();

    /// <summary>How the journals behave until told otherwise.</summary>
    public LocalJournalOptions Journal { get; init; } = new();

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c>, such as timeouts; null for none.</summary>
    public Config? Settings { get; init; }

    /// <summary>How many actor turns may run without time advancing before the run counts as a livelock.</summary>
    public int MaxStepsPerInstant { get; init; } = 1_000_000;

    /// <summary>Overrides the configuration of each member's actor system.</summary>
    internal Config? SystemConfig { get; init; }

    /// <summary>Configuration that applies only where the cluster sets nothing, such as the bindings of serializers.</summary>
    internal Config ApplicationConfig { get; init; } = Config.Empty;

    /// <summary>Called on every member when a typed command's handler has returned. If it throws, the command is undone.</summary>
    internal Action<EntryId>? AfterHandler { get; init; }

    /// <summary>Creates a member's observer, which replaces the one that compares applied entries between members.</summary>
    internal Func<NodeId, IStreamObserver>? Observer { get; init; }
}

/// <summary>
/// How the network between members behaves. Each frame gets its own random delay, so frames overtake each other unless both delays are
/// equal.
/// </summary>
public sealed record LocalNetworkOptions
{
    /// <summary>The minimum delay of a frame.</summary>
    public TimeSpan MinDelay { get; init; } = TimeSpan.FromMilliseconds(0.2);

    /// <summary>The maximum delay of a frame.</summary>
    public TimeSpan MaxDelay { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>The share of frames that is lost, from 0 to 1.</summary>
    public double Loss { get; init; }

    /// <summary>The share of frames that arrives twice, from 0 to 1.</summary>
    public double Duplication { get; init; }
}

/// <summary>The latency of the journals.</summary>
public sealed record LocalJournalOptions
{
    /// <summary>The shortest time until a write is on disk.</summary>
    public TimeSpan MinDelay { get; init; } = TimeSpan.FromMilliseconds(0.1);

    /// <summary>The longest time until a write is on disk.</summary>
    public TimeSpan MaxDelay { get; init; } = TimeSpan.FromMilliseconds(1);
}
