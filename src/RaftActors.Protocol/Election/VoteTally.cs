namespace RaftActors.Protocol;

/// <summary>
/// The answers in one round of votes or pre-votes (Raft paper section 5.2). A candidate creates a new tally for each round.
/// </summary>
internal sealed class VoteTally
{
    /// <summary>The membership at the start of the round, which says whose votes count and how many are needed.</summary>
    private readonly StreamMembership _membership;

    /// <summary>The first answer of each voter, this member included: true if it has granted its vote.</summary>
    private readonly Dictionary<NodeId, bool> _answers = [];

    /// <summary>Creates the tally for a new round, whose votes are counted by the given membership.</summary>
    public VoteTally(StreamMembership membership) => _membership = membership;

    /// <summary>Whether the round is won, lost or still undecided by the answers so far.</summary>
    public QuorumOutcome Outcome => JointQuorum.Count(_membership, _answers);

    /// <summary>True if <paramref name="voter"/> has answered in this round, whether it granted its vote or not.</summary>
    public bool HasAnswerOf(NodeId voter) => _answers.ContainsKey(voter);

    /// <summary>
    /// True if no peer has answered in this round. The one answer that may be present is the member's own. If a round times out like that,
    /// the next one gets a longer timeout.
    /// </summary>
    public bool IsSilent => _answers.Count <= 1;

    /// <summary>Records a voter's answer. Only its first answer counts, so a repeated message changes nothing.</summary>
    public void Record(NodeId voter, bool granted) => _answers.TryAdd(voter, granted);
}
