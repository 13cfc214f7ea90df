namespace RaftActors.Protocol;

/// <summary>
/// Staggers the voters' election timeouts. The voters of a stream divide the range of timeouts among them, in an order that differs from
/// stream to stream. So votes are split less often, and the leaders of many streams spread over the nodes.
/// </summary>
internal static class ElectionTurns
{
    /// <summary>
    /// Returns the part of the range of election timeouts that this member draws from. The full voters other than the leader are ordered by
    /// priority if there is a leader, and then pseudo-randomly. The result is the whole range for any other kind of member, or if
    /// <see cref="RaftOptions.ElectionOrder"/> is 0.
    /// </summary>
    /// <param name="state">This member's state.</param>
    public static ElectionTurn Of(RaftState state)
    {
        ulong streamSeed = state.Options.ElectionOrder;
        if (streamSeed == 0 || state.Membership.Find(state.Self) is not { Kind: MemberKind.Voter })
        {
            return ElectionTurn.Any;
        }

        int votersBefore = 0;
        int voters = 0;
        bool hasLeader = !state.Leader.IsNone;
        (long, ulong) own = Rank(state.Membership.Find(state.Self)!);
        foreach (Member member in state.Membership.Members)
        {
            // The leader gets no part, because the timeout matters only when it is gone.
            if (member.Kind == MemberKind.Voter && member.Id != state.Leader)
            {
                voters++;
                votersBefore += Rank(member).CompareTo(own) < 0 ? 1 : 0;
            }
        }

        return new ElectionTurn(votersBefore, voters, IsEarly: hasLeader && votersBefore == 0);

        (long, ulong) Rank(Member member) => (hasLeader ? -(long)member.Priority : 0, SortKey(streamSeed, member.Id));
    }

    /// <summary>
    /// Returns a member's pseudo-random sort key for the order in which a stream's voters campaign. All members compute the same keys, so
    /// they agree on the order without a message.
    /// </summary>
    private static ulong SortKey(ulong streamSeed, NodeId member) =>
        new SeededRandom((streamSeed * 0x9E3779B97F4A7C15) ^ member.Value).Next();
}

/// <summary>The part of the range of election timeouts that a member draws its timeout from. Earlier parts campaign first.</summary>
/// <param name="Number">The position of the part, from 0.</param>
/// <param name="Of">The number of parts.</param>
/// <param name="IsEarly">
/// True for the first voter after a leader. Nobody competes with it, so it draws from the beginning of its part.
/// </param>
internal readonly record struct ElectionTurn(int Number, int Of, bool IsEarly = false)
{
    /// <summary>The whole range of election timeouts, for a member that has no place in the order.</summary>
    public static ElectionTurn Any { get; } = new(0, 1);
}
