using System.Collections.Immutable;
using Akka.Configuration;

namespace RaftActors;

/// <summary>What a member needs to know to take part in a stream.</summary>
public sealed record StreamDefinition
{
    /// <summary>The stream.</summary>
    public required StreamId Id { get; init; }

    /// <summary>This member. One of <see cref="Members"/>.</summary>
    public required NodeId NodeId { get; init; }

    /// <summary>
    /// True for a member that is added to a stream that exists: it waits until the leader tells it of its membership, and neither votes nor stands for election before.
    /// <see cref="Members"/> may then be empty, or name members that exist. Also how a member comes back that was removed because its journal was lost.
    /// Once the journal says more, this no longer matters.
    /// </summary>
    public bool Join { get; init; }

    /// <summary>
    /// Every member at the first start of the stream, this one included, the same on all of them. An address is <c>host:port</c> of an actor system with the same name as this one, or a full
    /// <c>akka.tcp://system@host:port</c>. The membership is stored when the stream is founded; later starts take only addresses from here.
    /// </summary>
    public required ImmutableArray<Member> Members { get; init; }

    /// <summary>
    /// How many members decide at the first start of the stream, the same on all members; later the membership says it (<see cref="RaftStream.ChangeQuorumAsync"/>). Sizes have to fit the voters, see
    /// <see cref="QuorumRule"/>.
    /// </summary>
    public QuorumRule Quorum { get; init; } = QuorumRule.Majority;

    /// <summary>
    /// The voter that is to lead when the stream starts for the first time, the same on all members; none: the first that is elected.
    /// Others leave it some election timeouts. With <c>manual-election</c> the voter that led last stands for election at its later starts,
    /// until it hears a leader.
    /// </summary>
    public NodeId FirstLeader { get; init; }

    /// <summary>What the stream begins with.</summary>
    internal StreamMembership InitialMembership => new(Members, default, Quorum);

    /// <summary>Makes an empty state machine; called at each start of the stream's node.</summary>
    public required Func<IStateMachine> StateMachine { get; init; }

    /// <summary>A name for people; null for none.</summary>
    public string? Name { get; init; }

    /// <summary>What messages call the stream.</summary>
    internal string Label => string.IsNullOrEmpty(Name) ? Id.ToString() : Name;

    /// <summary>The catalog that placed this replica here; null for a stream that the application starts itself.</summary>
    internal string? Catalog { get; init; }

    /// <summary>
    /// How far that catalog's log was when it placed the replica. A restored or recovered catalog gives out the names and ids of its lost
    /// history again, so its new streams begin in a new epoch too.
    /// </summary>
    internal LogIndex CatalogIndex { get; init; }

    /// <summary>The stream is a catalog. In a deployment, it stands for the streams that it places.</summary>
    internal bool IsCatalog { get; init; }

    /// <summary>The application starts and stops this replica itself, and chooses its name and members.</summary>
    internal bool IsDeclared => Catalog is null;

    /// <summary>Why proposals that arrive as messages, as those of remote clients do, are refused; null if they are accepted.</summary>
    internal string? WhyClosedToClients { get; init; }

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c> for this stream; null for none.</summary>
    public Config? Settings { get; init; }

    /// <summary>Hears what happens to the stream here; null for nobody.</summary>
    public IStreamObserver? Observer { get; init; }
}
