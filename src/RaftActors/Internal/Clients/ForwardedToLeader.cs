namespace RaftActors.Internal.Clients;

/// <summary>A proposal on its way to a leader, or in its hands.</summary>
internal sealed class ForwardedToLeader(PendingProposal proposal, NodeId to, TimeSpan now) : IProposalResult
{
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

    /// <summary>The term in which it was sent, if its entry has its token as the key, by which this member recognizes it.</summary>
    public Term? MarkedIn { get; init; }

    /// <summary>Its entry, if this member has seen that committed.</summary>
    public EntryId? Entry { get; set; }

    /// <summary>The reply of this member's state machine. Valid once that has reported the entry as applied.</summary>
    public ReadOnlyMemory<byte>? Result { get; private set; }

    public int Life => 0;

    public void SetResult(ReadOnlyMemory<byte> result, int life) => Result = result;
}
