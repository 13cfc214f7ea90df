namespace RaftActors.Internal.Client.Requests;

/// <summary>A proposal on its way to a leader, or in its hands. That leader is this member itself if it has lost its term since.</summary>
internal sealed class ForwardedToLeader(PendingProposal proposal, NodeId to, TimeSpan now) : IProposalResult
{
    public static OutcomeUnknown Unanswered { get; } = new("the request timed out while the leader had it");

    public PendingProposal Proposal { get; } = proposal;

    public NodeId To { get; } = to;

    /// <summary>When it was last known to be in the leader's hands, or sent there.</summary>
    public TimeSpan KnownAt { get; set; } = now;

    /// <summary>When the leader was asked about it. What has waited long already is asked about soon, since it is given up early.</summary>
    public TimeSpan AskedAt { get; set; } = proposal.StalledSince ?? now;

    /// <summary>The number of the inquiry that named it last.</summary>
    public long AskedIn { get; set; }

    /// <summary>How often the leader was asked since it was last heard of.</summary>
    public int Asked { get; set; }

    /// <summary>The term in which it was sent. A tracked proposal can enter the log in no other.</summary>
    public Term Term { get; init; }

    /// <summary>Its entry, if it has one, comes after this index.</summary>
    public LogIndex After { get; init; }

    /// <summary>The leader has given it up, and does not append it any more.</summary>
    public bool IsFenced { get; set; }

    /// <summary>The number of the first barrier that is proposed after its outcome came into doubt; 0 before.</summary>
    public long Barrier { get; set; }

    /// <summary>Its entry, if this member has seen that committed.</summary>
    public EntryId? Entry { get; set; }

    /// <summary>The reply of this member's state machine. Valid once that has reported the entry as applied.</summary>
    public ReadOnlyMemory<byte>? Result { get; private set; }

    public int Life => 0;

    public void SetResult(ReadOnlyMemory<byte> result, int life) => Result = result;
}
