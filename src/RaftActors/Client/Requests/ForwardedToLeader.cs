namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// Tracks one attempt of a proposal with a leader, until its outcome is known. That leader may be this member itself, if it has lost its
/// leadership since.
/// </summary>
internal sealed class ForwardedToLeader(PendingProposal proposal, NodeId to, TimeSpan now) : IProposalResult
{
    /// <summary>The result that this member's state machine has computed for the proposal's entry; null until then.</summary>
    private ReadOnlyMemory<byte>? _result;

    public PendingProposal Proposal { get; } = proposal;

    /// <summary>The leader that the proposal was sent to.</summary>
    public NodeId To { get; } = to;

    /// <summary>When the proposal was sent, or the leader last confirmed that it has it.</summary>
    public TimeSpan KnownAt { get; set; } = now;

    /// <summary>
    /// When the leader was last asked about the proposal. A stalled proposal is asked about sooner, because it is given up sooner.
    /// </summary>
    public TimeSpan AskedAt { get; set; } = proposal.State.StalledSince ?? now;

    /// <summary>The number of the latest inquiry to the leader that named this proposal.</summary>
    public long AskedIn { get; set; }

    /// <summary>How often the leader was asked since it was last heard of.</summary>
    public int Asked { get; set; }

    /// <summary>The term in which the proposal was sent. A tracked proposal can enter the log in no other.</summary>
    public Term Term { get; init; }

    /// <summary>The proposal's entry, if it gets one, comes after this index, so earlier entries need not be searched for it.</summary>
    public LogIndex After { get; init; }

    /// <summary>The number of the first barrier that is proposed after its outcome came into doubt; 0 before.</summary>
    public long Barrier { get; set; }

    /// <summary>The proposal's entry, once this member has found it.</summary>
    public EntryId Entry { get; set; }

    /// <summary>
    /// The answer from this member's own state machine; null until it has applied the entry. The state machine's thread writes the result,
    /// so read this only after a barrier.
    /// </summary>
    public ProposalCommitted? Applied => _result is { } result ? new(Entry.Index, Entry.Term, result) : null;

    /// <summary>Always 0, because this object is never pooled.</summary>
    public int ReuseCount => 0;

    /// <summary>Stores the result of the proposal's entry, on the state machine's thread.</summary>
    public void SetResult(ReadOnlyMemory<byte> result, int reuseCount) => _result = result;
}
