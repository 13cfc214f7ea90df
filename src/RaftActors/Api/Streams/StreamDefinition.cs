using System.Collections.Immutable;
using Akka.Configuration;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors;

/// <summary>The definition of one member of a stream.</summary>
public sealed record StreamDefinition
{
    /// <summary>The stream.</summary>
    public required StreamId Id { get; init; }

    /// <summary>This member. One of <see cref="Members"/>.</summary>
    public required NodeId NodeId { get; init; }

    /// <summary>
    /// True for a member that is added to an existing stream. It waits until the leader sends it the membership, and neither votes nor
    /// campaigns before that. <see cref="Members"/> may then be empty, or name existing members. Also set it for a member that returns
    /// after it was removed for a lost journal. Ignored once the journal holds a membership.
    /// </summary>
    public bool Join { get; init; }

    /// <summary>
    /// Every member at the first start of the stream, this one included, the same on all of them. An address is <c>host:port</c> of an actor system with the same name as this one, or a full
    /// <c>akka.tcp://system@host:port</c>. The membership is stored when the stream is founded; later starts take only addresses from here.
    /// </summary>
    public required ImmutableArray<Member> Members { get; init; }

    /// <summary>
    /// The quorum rule at the first start of the stream, the same on all members; later it is part of the membership
    /// (<see cref="RaftStream.ChangeQuorumAsync"/>). Sizes have to fit the voters, see <see cref="QuorumRule"/>.
    /// </summary>
    public QuorumRule Quorum { get; init; } = QuorumRule.Majority;

    /// <summary>
    /// The voter that should lead when the stream first starts, the same on all members; none for whichever is elected first. The others
    /// wait a few election timeouts for it. With <c>manual-election</c>, the voter that led last campaigns at its later starts until it
    /// hears from a leader.
    /// </summary>
    public NodeId FirstLeader { get; init; }

    /// <summary>What the stream begins with.</summary>
    internal StreamMembership InitialMembership => new(Members, default, Quorum);

    /// <summary>Creates an empty state machine; called each time the member starts.</summary>
    public required Func<IStateMachine> StateMachine { get; init; }

    /// <summary>A display name; null for none.</summary>
    public string? Name { get; init; }

    /// <summary>
    /// True if actors need the stream while they stop, as sharded entities need their journal. The member then serves until the phase
    /// <c>before-actor-system-terminate</c> of Akka's coordinated shutdown, instead of stopping in its first phase. It still gives up its
    /// leadership at once.
    /// </summary>
    public bool StopsLast { get; init; }

    /// <summary>What messages call the stream.</summary>
    internal string Label => string.IsNullOrEmpty(Name) ? Id.ToString() : Name;

    /// <summary>The catalog that placed this replica here; null for a stream that the application starts itself.</summary>
    internal string? Catalog { get; init; }

    /// <summary>How far that catalog's log was when it placed the replica.</summary>
    internal LogIndex CatalogIndex { get; init; }

    /// <summary>It is founded in a new epoch, because its id does not put it above earlier streams of its name.</summary>
    internal bool StartsAtDate { get; init; }

    /// <summary>The file that founds the stream if no listed node holds it yet; null to found it empty.</summary>
    internal FileImport? Import { get; init; }

    /// <summary>The stream is a catalog. In a deployment, it stands for the streams that it places.</summary>
    internal bool IsCatalog { get; init; }

    /// <summary>The application starts and stops this replica itself, and chooses its name and members.</summary>
    internal bool IsDeclared => Catalog is null;

    /// <summary>The durable readers that this node's application has. A new stream keeps its log until they have started.</summary>
    internal ImmutableArray<string> Readers { get; init; } = [];

    /// <summary>Why proposals that arrive as messages, as those of remote clients do, are refused; null if they are accepted.</summary>
    internal string? WhyClosedToClients { get; init; }

    /// <summary>The stream runs on a copy for reading.</summary>
    internal bool IsInCopy { get; init; }

    /// <summary>The stream belongs to a rehearsal of a restore.</summary>
    internal bool IsInRehearsal { get; init; }

    /// <summary>The stream runs on a node that <see cref="RaftStreams.IsCopy"/>.</summary>
    internal bool RunsNoJobs { get; init; }

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c> for this stream; null for none.</summary>
    public Config? Settings { get; init; }

    /// <summary>Receives the stream's events on this node; null for none.</summary>
    public IStreamObserver? Observer { get; init; }
}
