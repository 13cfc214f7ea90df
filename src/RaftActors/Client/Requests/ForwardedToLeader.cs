namespace RaftActors.Internal.Client.Requests;

/// <summary>One attempt of a proposal with a leader, which is this member itself if that has lost its leadership since.</summary>
internal sealed class ForwardedToLeader(PendingProposal proposal, NodeId to, TimeSpan now) : IProposalResult
{
    private ReadOnlyMemory<byte>? _result;

    public PendingProposal Proposal { get; } = proposal;

    public NodeId To { get; } = to;

    /// <summary>When the proposal was sent, or the leader last confirmed that it has it.</summary>
    public TimeSpan KnownAt { get; set; } = now;

    /// <summary>When the leader was last asked about it. A stalled proposal is asked about sooner, because it is given up sooner.</summary>
    public TimeSpan AskedAt { get; set; } = proposal.State.StalledSince ?? now;

    /// <summary>The number of the inquiry that named it last.</summary>
    public long AskedIn { get; set; }

    /// <summary>How often the leader was asked since it was last heard of.</summary>
    public int Asked { get; set; }

    /// <summary>The term in which it was sent. A tracked proposal can enter the log in no other.</summary>
    public Term Term { get; init; }

    /// <summary>Its entry, if it has one, comes after this index.</summary>
    public LogIndex After { get; init; }

    /// <summary>The number of the first barrier that is proposed after its outcome came into doubt; 0 before.</summary>
    public long Barrier { get; set; }

    /// <summary>The proposal's entry, once this member has found it.</summary>
    public EntryId Entry { get; set; }

    /// <summary>The answer of this member's state machine. Its thread writes the result, so read this only after a barrier.</summary>
    public ProposalCommitted? Applied => _result is { } result ? new(Entry.Index, Entry.Term, result) : null;

    public int ReuseCount => 0;

    public void SetResult(ReadOnlyMemory<byte> result, int reuseCount) => _result = result;
}
