namespace RaftActors.Protocol;

/// <summary>
/// The arithmetic of quorums within one set of voters. Any two majorities share a voter, on which every safety argument of Raft rests (Raft
/// paper sections 5.2 and 5.4). The empty set agrees to everything, so that it does not restrict a joint quorum.
/// </summary>
internal static class MajorityQuorum
{
    /// <summary>Returns the size of a majority of this many voters.</summary>
    public static int SizeOf(int voters) => (voters / 2) + 1;

    /// <summary>Returns the highest value that a majority of the voters has reached or exceeded.</summary>
    /// <param name="values">One value of each voter; sorted in place.</param>
    public static long HighestReached(Span<long> values) => HighestReached(values, SizeOf(values.Length));

    /// <summary>
    /// Returns the highest value that at least <paramref name="size"/> voters have reached or exceeded. That gives the commit index from
    /// match indexes (Raft paper section 5.3), and likewise the last contact with a quorum. Without voters it is the maximum value, so that
    /// an empty set restricts nothing.
    /// </summary>
    /// <param name="values">One value of each voter; sorted in place.</param>
    /// <param name="size">The size of a quorum. The result is 0 if there are fewer voters.</param>
    public static long HighestReached(Span<long> values, int size)
    {
        if (values.IsEmpty)
        {
            return long.MaxValue;
        }

        values.Sort();
        return size > values.Length ? 0 : values[values.Length - size];
    }

    /// <summary>
    /// Decides a round of votes (Raft paper section 5.2): won with <paramref name="size"/> granted votes, lost if so many have refused that
    /// this is out of reach, and otherwise pending. An empty set of voters always agrees.
    /// </summary>
    public static QuorumOutcome Count(int voters, int size, int granted, int refused)
    {
        if (voters == 0 || granted >= size)
        {
            return QuorumOutcome.Won;
        }

        return voters - refused < size ? QuorumOutcome.Lost : QuorumOutcome.Pending;
    }
}
