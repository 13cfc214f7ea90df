using System.Collections.Immutable;
using Akka.Configuration;

namespace RaftActors;

/// <summary>What <see cref="RaftBootstrap"/> writes into a member's empty storage.</summary>
public sealed record BootstrapOptions
{
    /// <summary>The stream.</summary>
    public required StreamId Id { get; init; }

    /// <summary>The member whose storage is prepared.</summary>
    public required NodeId NodeId { get; init; }

    /// <summary>The initial membership, the same for all members that are prepared. It must contain at least one voter.</summary>
    public required ImmutableArray<Member> Members { get; init; }

    /// <summary>The quorum rule, the same for all members that are prepared; see <see cref="StreamDefinition.Quorum"/>.</summary>
    public QuorumRule Quorum { get; init; } = QuorumRule.Majority;

    /// <summary>
    /// The last log index that the state of <see cref="StateMachine"/> covers; the log starts after it. The default, 0, means an empty
    /// state machine, or 1 if that keeps its state on disk.
    /// </summary>
    public LogIndex LastLogIndex { get; init; }

    /// <summary>
    /// Creates the state machine whose state becomes the first snapshot. When <see cref="LastLogIndex"/> is above 0,
    /// it must be given and support snapshots. Members that are prepared with the same index must be given the same state.
    /// <see cref="IStateMachine.OnShutdown"/> is called at the end.
    /// </summary>
    /// <remarks>
    /// An <see cref="IStateOnDisk"/> gets an empty, temporary store and one call of <c>OnVersionRaised</c>, from 0 to its version. Create
    /// the schema and copy the existing data there. The stream starts with that version in force.
    /// </remarks>
    public Func<IStateMachine>? StateMachine { get; init; }

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c>, of which <c>snapshot-block-bytes</c> and <c>snapshot-timeout</c> matter here; null for none.</summary>
    public Config? Settings { get; init; }

    /// <summary>The stream's identity, if it follows from a file; unset to let the first leader draw one.</summary>
    internal StreamIdentity Identity { get; init; }
}
