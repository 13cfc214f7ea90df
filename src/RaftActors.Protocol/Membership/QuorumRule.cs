using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// The quorum sizes, and the groups that every commit must include. Part of the membership and replicated with it, so that every member
/// counts by the same rule in each membership. Immutable, compared by value.
/// </summary>
/// <remarks>
/// Sources: NuRaft's <c>custom_commit_quorum_size</c> and <c>custom_election_quorum_size</c>, DCF's <c>MAJORITY_GROUPS</c>. A smaller
/// commit quorum needs a larger election quorum: <c>commit + election</c> must exceed the number of voters, or a leader could be elected
/// that lacks committed entries. <c>2 * election</c> must exceed it too, or one term could have two leaders.
/// </remarks>
public sealed record QuorumRule
{
    /// <summary>The default rule: a majority commits, a majority elects, and no group is required.</summary>
    public static QuorumRule Majority { get; } = new();

    /// <summary>
    /// How many voters must have an entry on disk before it is committed, the leader included: 1 to the number of voters, or 0 for a
    /// majority.
    /// </summary>
    public int Commit { get; init; }

    /// <summary>How many votes elect a leader: 1 to the number of voters, or 0 for a majority.</summary>
    public int Election { get; init; }

    /// <summary>
    /// The groups (<see cref="Member.Group"/>) in each of which a voter must have an entry on disk before it is committed; empty for none.
    /// Each is above 0 and appears once. They only make commits stricter: while no voter of a required group answers, nothing is committed.
    /// </summary>
    public ImmutableArray<int> RequiredGroups { get; init; } = [];

    /// <summary>True when nothing differs from a plain majority.</summary>
    public bool IsMajority => Commit == 0 && Election == 0 && RequiredGroups.IsEmpty;

    /// <summary>How many of <paramref name="voters"/> voters must have an entry to commit it, apart from the required groups.</summary>
    /// <param name="voters">The number of voters.</param>
    public int CommitSize(int voters) => Commit == 0 ? MajorityQuorum.SizeOf(voters) : Commit;

    /// <summary>How many of <paramref name="voters"/> voters elect a leader.</summary>
    /// <param name="voters">The number of voters.</param>
    public int ElectionSize(int voters) => Election == 0 ? MajorityQuorum.SizeOf(voters) : Election;

    /// <summary>
    /// How many of <paramref name="voters"/> voters, the leader among them, must answer the leader to prove that no other has been elected.
    /// Reads, leases and the leader's quorum check rely on that.
    /// </summary>
    /// <param name="voters">The number of voters.</param>
    /// <remarks>
    /// A read quorum has to share a voter with every election quorum of this membership and of the one before or after it, by which others
    /// may still (or already) count. A majority does: every election quorum holds a majority, and majorities of neighbouring memberships
    /// intersect. So does a commit quorum, which is checked against both election quorums before a change (<see cref="MayFollow"/>). The
    /// smaller of the two is enough. <c>voters - election + 1</c> would be enough within one membership, but not while a membership change
    /// is in progress.
    /// </remarks>
    public int ReadSize(int voters) => Math.Min(CommitSize(voters), MajorityQuorum.SizeOf(voters));

    /// <summary>
    /// Explains why this rule cannot be used with these members: a size is out of range, a required group is invalid or has no voter, or
    /// the quorums need not intersect. Null if the rule is valid.
    /// </summary>
    /// <param name="members">All members.</param>
    public string? WhyImpossible(ImmutableArray<Member> members)
    {
        int voters = members.Count(m => m.Kind != MemberKind.Learner);
        if (Commit < 0 || Election < 0 || Commit > voters || Election > voters)
        {
            return $"a commit quorum of {Commit} and an election quorum of {Election} do not fit {voters} voters; "
                + $"allowed is 0 (a majority) or 1 to {voters}";
        }

        for (int i = 0; i < RequiredGroups.Length; i++)
        {
            int group = RequiredGroups[i];
            if (group <= 0 || RequiredGroups.IndexOf(group) != i)
            {
                return $"the required group {group} is not above 0 or appears twice";
            }

            if (!members.Any(m => m.Kind != MemberKind.Learner && m.Group == group))
            {
                return $"the required group {group} has no voter: nothing could be committed";
            }
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.QuorumsNeedNotIntersect)
        {
            return null;
        }

#endif
        return voters == 0 ? null : WhyQuorumsMayNotIntersect(voters);
    }

    /// <summary>
    /// True if a leader may change from one membership to the next in a single step: every election quorum of either shares a voter with
    /// every commit quorum and every election quorum of the other. Majorities that differ by one voter always do (thesis section 4.1).
    /// Otherwise the change needs a joint membership (section 4.3).
    /// </summary>
    internal static bool MayFollow(StreamMembership from, StreamMembership to)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.QuorumsNeedNotIntersect)
        {
            return true;
        }

#endif
        int all = from.Voters.Union(to.Voters).Count();
        int commitBefore = from.Quorum.CommitSize(from.Voters.Length);
        int electionBefore = from.Quorum.ElectionSize(from.Voters.Length);
        int commitAfter = to.Quorum.CommitSize(to.Voters.Length);
        int electionAfter = to.Quorum.ElectionSize(to.Voters.Length);
        return commitBefore + electionAfter > all && commitAfter + electionBefore > all && electionBefore + electionAfter > all;
    }

    /// <inheritdoc/>
    public bool Equals(QuorumRule? other) =>
        other is not null && Commit == other.Commit && Election == other.Election
        && RequiredGroups.AsSpan().SequenceEqual(other.RequiredGroups.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Commit, Election, RequiredGroups.Length);

    /// <inheritdoc/>
    public override string ToString()
    {
        string text = Commit == 0 && Election == 0 ? "majority" : $"commit {Size(Commit)} election {Size(Election)}";
        return RequiredGroups.IsEmpty ? text : $"{text} groups {string.Join(',', RequiredGroups)}";
    }

    /// <summary>Formats a quorum size for <see cref="ToString"/>, where 0 stands for a majority.</summary>
    private static string Size(int size) => size == 0 ? "majority" : size.ToString(System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>
    /// Explains how an election quorum of so many voters could miss a commit quorum or another election quorum, which would be unsafe.
    /// Null if they always share a voter.
    /// </summary>
    private string? WhyQuorumsMayNotIntersect(int voters)
    {
        int commit = CommitSize(voters);
        int election = ElectionSize(voters);
        if (commit + election <= voters)
        {
            return $"a commit quorum of {commit} and an election quorum of {election} of {voters} voters need not share a voter; "
                + $"their sum must be above {voters}";
        }

        if (2 * election <= voters)
        {
            return $"an election quorum of {election} of {voters} voters would allow two leaders in one term; "
                + $"twice the election quorum must be above {voters}";
        }

        return null;
    }
}
