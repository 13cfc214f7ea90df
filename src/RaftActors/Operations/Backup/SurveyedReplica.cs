using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>A replica that a backup may copy its stream from.</summary>
/// <param name="Report">Its status.</param>
/// <param name="Address">Where its node answered; null for this node.</param>
internal sealed record SurveyedReplica(MemberReport Report, Address? Address)
{
    public StreamId Stream => new(Report.StreamId);

    public string? Name => Report.Stream;

    public NodeId Node => new(Report.NodeId);

    /// <summary>The ids, as text.</summary>
    public string Voters => string.Join(',', Report.Membership.Voters ?? []);

    public bool IsLogOnly => Report.Membership.KindOf(Report.NodeId) == MemberKind.LogOnly;

    /// <summary>Lower is better: a member that has the state and is ready, on this node, or else a follower.</summary>
    public (bool, bool, bool, bool) Rank => (IsLogOnly, !Report.IsReady, Address is not null, Report.IsLeader);

    /// <summary>It knows a leader, and enough members answer. A quiesced leader alone may not have noticed that the others died.</summary>
    public bool SeemsToHaveQuorum { get; private init; }

    /// <summary>The replicas of one stream that answer, the most promising first. A backup needs no quorum for an election.</summary>
    public static SurveyedReplica[] Ranked(SurveyedReplica[] answering) => [.. answering
        .Select(r => r with { SeemsToHaveQuorum = r.Report.Leader != 0 && answering.Length >= r.Report.Membership.CommitQuorum })
        .OrderBy(r => (!r.SeemsToHaveQuorum, r.Rank))];
}
