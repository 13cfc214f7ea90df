namespace RaftActors;

/// <summary>A typed command has no result. <see cref="IsCertainlyNotApplied"/> says whether it is safe to propose again.</summary>
public sealed class ProposalFailedException : RaftActorsException
{
    internal ProposalFailedException(ProposalAnswer answer)
        : base(Describe(answer)) => Answer = answer;

    /// <summary>What the stream answered.</summary>
    public ProposalAnswer Answer { get; }

    /// <summary>True when the command is certainly not applied, and never will be. False when it may be: propose it again through a session only, which applies it once.</summary>
    public bool IsCertainlyNotApplied => Answer switch
    {
        NotLeader or Overloaded => true,
        ProposalRefused refused => refused.Code is not (RefusalCode.SessionExpired or RefusalCode.SessionSerialTooOld or RefusalCode.SessionResultForgotten),
        _ => false,
    };

    /// <summary>An earlier command has the same idempotency key, and it is unknown whether this one repeats it.</summary>
    internal bool IsKeyInUse { get; init; }

    private static string Describe(ProposalAnswer answer) => answer switch
    {
        NotLeader { Reason: { } reason } => $"Not applied: {reason}",
        NotLeader { Leader.IsNone: false } other => $"Not applied: node {other.Leader} is the leader.",
        NotLeader => "Not applied: no leader is known.",
        Overloaded overloaded => $"Not applied, try again later: {overloaded.Reason}",
        ProposalRefused { Code: RefusalCode.SessionResultForgotten } applied => $"Applied, without a result: {applied.Reason}",
        ProposalRefused refused => $"Refused: {refused.Reason}",
        CommittedNotApplied failed => $"Committed, but this member has not applied it: {failed.Reason}",
        OutcomeUnknown unknown => $"Outcome unknown, the command may still be applied: {unknown.Reason}",
        _ => answer.ToString(),
    };
}
