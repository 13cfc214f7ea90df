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

    /// <summary>
    /// When the proposal was sent, or the leader last confirmed that it has it. A leader that confirms nothing for long counts as silent.
    /// </summary>
    public TimeSpan KnownAt { get; set; } = now;

    /// <summary>
    /// When this member last asked the leader whether it still has the proposal, which decides when it asks again. At first it is when the
    /// proposal was sent. For one that had to wait for a leader it is when that wait began, because such a proposal is given up sooner.
    /// </summary>
    public TimeSpan AskedAt { get; set; } = proposal.State.StalledSince ?? now;

    /// <summary>
    /// The number of the latest inquiry in which this member asked the leader whether it still has this proposal; 0 before the first. The
    /// leader's reply is matched by it.
    /// </summary>
    public long AskedIn { get; set; }

    /// <summary>
    /// How often the leader was asked about the proposal since it last confirmed that it has it. The leader counts as silent only after
    /// several such inquiries.
    /// </summary>
    public int Asked { get; set; }

    /// <summary>
    /// The term in which the proposal was sent. A tracked proposal, one that this member can recognize in its log, can enter the log in no
    /// other.
    /// </summary>
    public Term Term { get; init; }

    /// <summary>The proposal's entry, if it gets one, comes after this index, so earlier entries need not be searched for it.</summary>
    public LogIndex After { get; init; }

    /// <summary>
    /// The number of the first barrier that this member proposes after the proposal's outcome came into doubt; 0 before. A barrier is a
    /// write without effect, followed by a linearizable read. After it, this member has applied all earlier entries, and knows whether the
    /// proposal is among them and whether it was skipped.
    /// </summary>
    public long Barrier { get; set; }

    /// <summary>
    /// The index and term of the proposal's entry, once this member has found it among its committed entries; the default until then.
    /// </summary>
    public EntryId Entry { get; set; }

    /// <summary>
    /// The answer from this member's own state machine; null until it has applied the entry. The state machine's thread writes the result,
    /// so read this only after a later barrier entry was applied.
    /// </summary>
    public ProposalCommitted? Applied => _result is { } result ? new(Entry.Index, Entry.Term, result) : null;

    /// <summary>Always 0, because this object is never pooled.</summary>
    public int ReuseCount => 0;

    /// <summary>Stores the result of the proposal's entry, on the state machine's thread.</summary>
    public void SetResult(ReadOnlyMemory<byte> result, int reuseCount) => _result = result;
}
