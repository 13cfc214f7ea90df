namespace RaftActors.Internal.Client.Requests;

/// <summary>What a member knows about a proposal's entry. <see cref="ProposalState"/> has the transitions and invariants.</summary>
internal enum ProposalPhase
{
    /// <summary>It is in a queue of this member, and certainly in no log.</summary>
    Waiting,

    /// <summary>Its caller has cancelled it. It is in no log, and will enter none.</summary>
    Withdrawn,

    /// <summary>This member leads and has given it to its core, which appends or refuses it within the step.</summary>
    InLog,

    /// <summary>It was sent to another leader, which has not answered.</summary>
    Forwarded,

    /// <summary>Its leader, perhaps this member, cannot tell the outcome. It may still be appended or committed.</summary>
    InDoubt,

    /// <summary>It is in doubt, and its leader will not append it any more.</summary>
    Fenced,

    /// <summary>This member has found its entry among the committed ones. Its leader has not answered.</summary>
    Found,

    /// <summary>Its entry was found, and its leader cannot tell the result.</summary>
    FoundInDoubt,

    /// <summary>Its entry was found and can no longer be skipped, so the result of the local state machine is final.</summary>
    Confirmed,
}
