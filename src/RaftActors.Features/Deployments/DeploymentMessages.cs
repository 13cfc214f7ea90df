using System.Collections.Immutable;
using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Deployments;

/// <summary>Between the finalizers of two nodes, through any stream that the nodes share.</summary>
/// <param name="Origin">The finalizer that polls: a random number, because node IDs belong to streams.</param>
/// <param name="Round">Only answers to the same round count together, because a node may have been rolled back since the last.</param>
internal abstract record DeploymentMessage(long Origin, long Round) : ReplicaMessage;

/// <summary>What do you run, and does it serve? The receiver passes it on to the nodes that have not been asked.</summary>
/// <param name="Origin">The finalizer that polls.</param>
/// <param name="Round">Its round.</param>
/// <param name="IsReleased">An operator has lifted the hold for this moment.</param>
/// <param name="WaitsFor">What the previous round found, for the receiver's status; empty for nothing.</param>
/// <param name="Asked">Node IDs with their addresses.</param>
internal sealed record DeploymentPoll(long Origin, long Round, bool IsReleased, string WaitsFor, ImmutableArray<string> Asked)
    : DeploymentMessage(Origin, Round)
{
    // It has the kind of a VersionPoll, and more numbers.
    public override MessageFields Encode() => new(1, [Round, Origin, IsReleased ? 1 : 0], DeploymentBody.Encode(this));
}

/// <summary>One node's answer. It returns by the way that the poll came.</summary>
internal sealed record DeploymentReport(long Origin, long Round, long Reporter, NodeReport Node) : DeploymentMessage(Origin, Round)
{
    public override MessageFields Encode() => new(15, [Round, Origin, Reporter], DeploymentBody.Encode(Node));
}

/// <summary>What a node says about itself.</summary>
/// <param name="Id">The node, for messages.</param>
/// <param name="Holds">It has <c>finalize = manual</c>.</param>
/// <param name="Format">The latest typed format of its release.</param>
/// <param name="Trouble">Why it cannot vouch for its streams; empty if it can.</param>
/// <param name="Latest">The latest decision that it knows to be committed.</param>
/// <param name="Members">Its members, except tenants: the member of their catalog's stream speaks for them.</param>
internal sealed record NodeReport(
    NodeId Id, bool Holds, byte Format, string Trouble, Finalization Latest, ImmutableArray<MemberSurvey> Members)
{
    /// <summary>Why its build may be broken, although it serves; empty for no reason. It has the effect of a hold.</summary>
    public string Doubt { get; init; } = "";

    /// <summary>Those of its streams, and of a few tenants.</summary>
    public ImmutableArray<MigrationSurvey> Migrations { get; init; } = [];
}

/// <summary>What a node says about one of its members.</summary>
internal sealed record MemberSurvey(StreamId Stream, NodeId Node, string Label)
{
    /// <summary>The <see cref="Build.KeyFor"/> of its build; 0 while that is not known.</summary>
    public long Key { get; init; }

    public int Version { get; init; }

    public long SchemaHash { get; init; }

    public BuildGap Gap { get; init; }

    /// <summary>It serves, so the two lists below are up to date.</summary>
    public bool IsCurrent { get; init; }

    /// <summary>The members that have to answer.</summary>
    public ImmutableArray<NodeId> Required { get; init; } = [];

    /// <summary>The members that hold no state, and whose silence therefore blocks nothing.</summary>
    public ImmutableArray<NodeId> Optional { get; init; } = [];

    /// <summary>Why it, or one of the tenants, does not serve; empty if all do.</summary>
    public string Trouble { get; init; } = "";

    /// <summary>The trouble will not pass by itself.</summary>
    public bool HasStopped { get; init; }

    /// <summary>The simple name of its state machine's class.</summary>
    public string Class { get; init; } = "";

    public bool IsLearner { get; init; }
}
