namespace RaftActors.Protocol;

/// <summary>
/// Who stands first when a leader is gone. The voters of a stream divide the range of election timeouts among them, in an order that differs
/// from stream to stream: votes are split less often, and the leaders of many streams spread over the nodes.
/// </summary>
internal static class ElectionTurns
{
    /// <summary>The part of the range that a member waits in: the whole for one that does not stand, and without a number.</summary>
    /// <param name="state">The member.</param>
    public static ElectionTurn Of(RaftState state)
    {
        ulong number = state.Options.ElectionOrder;
        if (number == 0 || state.Membership.Find(state.Self) is not { Kind: MemberKind.Voter })
        {
            return ElectionTurn.Any;
        }

        int before = 0;
        int all = 0;
        bool hasLeader = !state.Leader.IsNone;
        (long, ulong) own = Rank(state.Membership.Find(state.Self)!);
        foreach (Member member in state.Membership.Members)
        {
            // The leader is the one that is gone when this counts.
            if (member.Kind == MemberKind.Voter && member.Id != state.Leader)
            {
                all++;
                before += Rank(member).CompareTo(own) < 0 ? 1 : 0;
            }
        }

        return new ElectionTurn(before, all, IsEarly: hasLeader && before == 0);

        (long, ulong) Rank(Member member) => (hasLeader ? -(long)member.Priority : 0, Place(number, member.Id));
    }

    private static ulong Place(ulong number, NodeId member) => new SeededRandom((number * 0x9E3779B97F4A7C15) ^ member.Value).Next();
}

/// <summary>The part of the range of election timeouts that a wait is drawn from.</summary>
/// <param name="Number">Which part, from 0.</param>
/// <param name="Of">How many parts there are.</param>
/// <param name="IsEarly">The first after a leader. Nobody competes with it, so it takes the beginning of its part.</param>
internal readonly record struct ElectionTurn(int Number, int Of, bool IsEarly = false)
{
    /// <summary>The whole range.</summary>
    public static ElectionTurn Any { get; } = new(0, 1);
}
