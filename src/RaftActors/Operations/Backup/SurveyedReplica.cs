using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>A replica whose node has answered a backup's survey of the cluster, so that the backup may copy the stream from it.</summary>
/// <param name="Report">Its status.</param>
/// <param name="Address">Where its node answered; null for this node.</param>
internal sealed record SurveyedReplica(MemberReport Report, Address? Address)
{
    public StreamId Stream => new(Report.StreamId);

    public string? Name => Report.Stream;

    public NodeId Node => new(Report.NodeId);

    /// <summary>The ids of the stream's voters as text, by which streams with the same voters are recognized.</summary>
    public string Voters => string.Join(',', Report.Membership.Voters ?? []);

    /// <summary>True if the replica is a log-only member, which refuses to be backed up.</summary>
    public bool IsLogOnly => Report.Membership.KindOf(Report.NodeId) == MemberKind.LogOnly;

    /// <summary>
    /// The sort key by which a backup prefers replicas, lowest first: one that has the state, then one that is ready, then one on this
    /// node, then a follower.
    /// </summary>
    public (bool, bool, bool, bool) Rank => (IsLogOnly, !Report.IsReady, Address is not null, Report.IsLeader);

    /// <summary>
    /// True if the replica knows a leader, and enough members have answered the survey to commit. Knowing a leader is not enough, because a
    /// quiesced leader may not have noticed that the others died.
    /// </summary>
    public bool SeemsToHaveQuorum { get; private init; }

    /// <summary>
    /// Sorts the answering replicas of one stream, the most promising first, and sets <see cref="SeemsToHaveQuorum"/>. That goes by the
    /// commit quorum, because a backup needs no election.
    /// </summary>
    public static SurveyedReplica[] Ranked(SurveyedReplica[] answering) => [.. answering
        .Select(r => r with { SeemsToHaveQuorum = r.Report.Leader != 0 && answering.Length >= r.Report.Membership.CommitQuorum })
        .OrderBy(r => (!r.SeemsToHaveQuorum, r.Rank))];
}
