using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// Computes quorums for a whole membership. During a change by joint consensus, both a quorum of the old voters and one of the new have to
/// agree, each by its own <see cref="QuorumRule"/> (thesis section 4.3). Learners do not count.
/// </summary>
internal static class JointQuorum
{
    /// <summary>Up to this many voters, their values are collected on the stack, so that a quorum is computed without allocating.</summary>
    private const int VotersOnStack = 32;

    /// <summary>
    /// Returns the highest value that a quorum has reached, such as a match index or a time of contact. In a joint membership, that is the
    /// lower of the results for the old and the new voters.
    /// </summary>
    /// <param name="membership">The voters and their quorum rule.</param>
    /// <param name="kind">What the quorum is for, which determines its size.</param>
    /// <param name="state">Passed to <paramref name="valueOf"/>, so that it needs no closure.</param>
    /// <param name="valueOf">Returns the value of one voter; not negative.</param>
    public static long HighestReached<TState>(
        StreamMembership membership, QuorumKind kind, TState state, Func<TState, NodeId, long> valueOf)
    {
        long incoming = HighestReached(membership.Voters, membership.VoterGroups, membership.Quorum, kind, state, valueOf);
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.JointQuorumOfNewHalf)
        {
            return incoming;
        }

#endif
        if (!membership.IsJoint)
        {
            return incoming;
        }

        long outgoing = HighestReached(
            membership.OutgoingVoters, membership.OutgoingVoterGroups, membership.OutgoingQuorum, kind, state, valueOf);
        return Math.Min(incoming, outgoing);
    }

    /// <summary>
    /// Decides a round of votes or pre-votes. It is won if both the new and any old voters have granted a quorum, and lost if either can no
    /// longer do so.
    /// </summary>
    /// <param name="membership">The voters and their quorum rule.</param>
    /// <param name="answers">The voters that have answered, with true for a granted vote.</param>
    public static QuorumOutcome Count(StreamMembership membership, IReadOnlyDictionary<NodeId, bool> answers)
    {
        QuorumOutcome incoming = Count(membership.Voters, membership.Quorum, answers);
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.JointQuorumOfNewHalf)
        {
            return incoming;
        }

#endif
        QuorumOutcome outgoing = Count(membership.OutgoingVoters, membership.OutgoingQuorum, answers);
        if (incoming == QuorumOutcome.Lost || outgoing == QuorumOutcome.Lost)
        {
            return QuorumOutcome.Lost;
        }

        return incoming == QuorumOutcome.Won ? outgoing : incoming;
    }

    /// <summary>
    /// Returns the highest value that a quorum of one set of voters has reached. For a commit, a voter of each required group (such as a
    /// zone) must have reached it too.
    /// </summary>
    private static long HighestReached<TState>(
        ImmutableArray<NodeId> voters,
        ImmutableArray<int> groups,
        QuorumRule rule,
        QuorumKind kind,
        TState state,
        Func<TState, NodeId, long> valueOf)
    {
        Span<long> values = voters.Length <= VotersOnStack ? stackalloc long[voters.Length] : new long[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            values[i] = valueOf(state, voters[i]);
        }

        // The groups come first, because they need the values in the order of the voters, and the quorum sorts them.
        bool needsGroups = kind == QuorumKind.Commit && !rule.RequiredGroups.IsEmpty;
        long groupsReached = needsGroups ? ReachedByGroups(values, groups, rule) : long.MaxValue;
        int size = kind == QuorumKind.Read ? rule.ReadSize(voters.Length) : rule.CommitSize(voters.Length);
        return Math.Min(groupsReached, MajorityQuorum.HighestReached(values, size));
    }

    /// <summary>
    /// Returns the highest value that at least one voter of every required group (such as a zone) has reached. <paramref name="values"/>
    /// and <paramref name="groups"/> have one item for each voter, in the same order.
    /// </summary>
    private static long ReachedByGroups(ReadOnlySpan<long> values, ImmutableArray<int> groups, QuorumRule rule)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.GroupsIgnored)
        {
            return long.MaxValue;
        }

#endif
        long all = long.MaxValue;
        foreach (int group in rule.RequiredGroups)
        {
            long highest = 0;
            for (int i = 0; i < values.Length; i++)
            {
                highest = groups[i] == group ? Math.Max(highest, values[i]) : highest;
            }

            all = Math.Min(all, highest);
        }

        return all;
    }

    /// <summary>Decides a round of votes within one set of voters, by its election quorum. Answers of other members do not count.</summary>
    private static QuorumOutcome Count(ImmutableArray<NodeId> voters, QuorumRule rule, IReadOnlyDictionary<NodeId, bool> answers)
    {
        int granted = 0;
        int refused = 0;
        foreach (NodeId voter in voters)
        {
            if (answers.TryGetValue(voter, out bool yes))
            {
                granted += yes ? 1 : 0;
                refused += yes ? 0 : 1;
            }
        }

        return MajorityQuorum.Count(voters.Length, rule.ElectionSize(voters.Length), granted, refused);
    }
}
