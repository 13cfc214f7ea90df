using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// The answers of <see cref="IStreamOperator"/> as one JSON object on one line: what <c>raftactors</c> prints and what nodes send each
/// other.
/// <c>outcome</c> is done, refused or unknown; the other keys give details. Keys are only ever added.
/// </summary>
internal static class OperatorAnswerJson
{
    /// <summary>The answer for a success without details.</summary>
    public static string Done => """{"outcome":"done"}""";

    /// <summary>Writes the outcome of a membership change.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(MembershipAnswer answer) => OperatorJson.Write(answer switch
    {
        MembershipCommitted { Membership: var membership } committed => new
        {
            Outcome = OperatorAnswer.Done,
            committed.Index,
            Membership = membership.ToString(),
            Members = membership.Members.Select(OperatorAnswer.ListedMember.Of),
            CommitQuorum = membership.Quorum.Commit,
            ElectionQuorum = membership.Quorum.Election,
            membership.Quorum.RequiredGroups,
        },
        MembershipNotChanged refused => Refusal(refused.Refusal, refused.Reason, refused.Leader, refused.LeaderAddress),
        MembershipOutcomeUnknown unknown => new { Outcome = OperatorAnswer.Unknown, unknown.Reason },
        _ => new object(),
    });

    /// <summary>Writes the outcome of a leadership transfer.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(TransferAnswer answer) => OperatorJson.Write(answer switch
    {
        LeadershipTransferred done => new { Outcome = OperatorAnswer.Done, done.Leader, done.Term },
        LeadershipNotTransferred refused => Refusal(refused.Outcome, refused.Reason, refused.Leader, refused.LeaderAddress),
        _ => new object(),
    });

    /// <summary>Writes the outcome of a request to pause replication to a member.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(PauseAnswer answer) => answer is ReplicationNotPaused refused
        ? OperatorJson.Write(Refusal(refused.Outcome, refused.Reason, refused.Leader, refused.LeaderAddress))
        : Done;

    /// <summary>Writes the outcome of a request for a snapshot.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(SnapshotAnswer answer) => OperatorJson.Write(answer switch
    {
        SnapshotCompleted completed => new { Outcome = OperatorAnswer.Done, completed.Index },
        SnapshotFailed { IsNothingNew: true } failed => new { Outcome = OperatorAnswer.Refused, failed.Reason, NothingNew = true },
        SnapshotFailed failed => new { Outcome = OperatorAnswer.Refused, failed.Reason },
        _ => new object(),
    });

    /// <summary>Writes the outcome of a request to truncate the log.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(TruncateAnswer answer) => OperatorJson.Write(answer switch
    {
        LogTruncated truncated => new { Outcome = OperatorAnswer.Done, truncated.FirstKept },
        LogNotTruncated refused => new { Outcome = OperatorAnswer.Refused, refused.Reason, refused.Highest },
        _ => new object(),
    });

    /// <summary>Writes the outcome of a forced recovery.</summary>
    /// <param name="answer">The answer.</param>
    public static string Write(RecoveryAnswer answer) => OperatorJson.Write(answer switch
    {
        RecoveryForcedHere forced => new
        {
            Outcome = OperatorAnswer.Done,
            Generation = forced.Generation.Number,
            GenerationOrigin = forced.Generation.Origin,
            BaseTerm = forced.Base.Term,
            BaseIndex = forced.Base.Index,
        },
        RecoveryNotForced refused => new { Outcome = OperatorAnswer.Refused, refused.Reason },
        RecoveryOutcomeUnknown unknown => new { Outcome = OperatorAnswer.Unknown, unknown.Reason },
        _ => new object(),
    });

    private static object Refusal(Enum refusal, string reason, NodeId leader, string? leaderAddress) =>
        new { Outcome = OperatorAnswer.Refused, Refusal = refusal.ToString(), reason, leader, leaderAddress };
}
