using Akka.Actor;
using RaftActors.Features.Deployments;
using RaftActors.Features.Versions;

namespace RaftActors.Internal.Members;

/// <summary>What a member publishes for the decision to finalize. A catalog's own stream stands for the build of its tenants.</summary>
/// <param name="Node">The member's actor.</param>
/// <param name="Build">What it runs.</param>
/// <param name="Key">The <see cref="Build.KeyFor"/> of that.</param>
/// <param name="Membership">Who belongs to the stream, as far as it knows.</param>
internal sealed record MemberBuild(IActorRef Node, Build Build, long Key, StreamMembership Membership)
{
    /// <summary>The simple name of its state machine's class.</summary>
    public string Class { get; init; } = "";

    /// <summary>What holds at the end of its log; null while it is blank or loading its snapshot.</summary>
    public FinalizedBuild? Finalized { get; init; }

    /// <summary>The gap to what it has applied.</summary>
    public BuildGap Gap { get; init; }

    public bool IsBlank { get; init; }

    /// <summary>It leads, and its log lacks its build.</summary>
    public bool AwaitsDecision { get; init; }

    public StreamHealth Health { get; init; }

    /// <summary>When it got that health.</summary>
    public TimeSpan Since { get; init; }

    /// <summary>It has applied its log up to date, without a failure.</summary>
    public bool Serves { get; init; }

    /// <summary>Why its state machine has stopped; null if it has not.</summary>
    public string? Failure { get; init; }

    /// <summary>Null unless its migration is due. The age is that at the time 0 of the node's clock, so it never goes stale.</summary>
    public MigrationSurvey? Migration { get; init; }
}
