using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>What the split brain resolver of one node does if its view lasts for <c>stable-after</c>, and it gets the lock.</summary>
/// <param name="Survivors">Members that all reach each other and include a quorum of the voters; null if there are none.</param>
/// <param name="DownsOthers">This node downs all members but the survivors.</param>
/// <param name="DownsItself">Quarantines keep the voters apart, which only a restart ends, and the others have a quorum.</param>
internal sealed record Decision(IReadOnlySet<Address>? Survivors, bool DownsOthers, bool DownsItself)
{
    /// <summary>A pure function.</summary>
    public static Decision Of(ResolverView view)
    {
        if (SurvivorsOf(view) is not { } survivors)
        {
            return new Decision(null, DownsOthers: false, DownsItself: view.HasMember && IsNeedlessAndQuarantined(view));
        }

        // Every quorum includes a voter that has a leader. Other nodes decide only if that whole quorum waits to join again.
        bool mayDecide = view.HasMember ? view.HasLeader : !survivors.Overlaps(view.Voters.Addresses);
        return new Decision(survivors, DownsOthers: mayDecide && survivors.Contains(view.Own), DownsItself: false);
    }

    /// <summary>Prefers more members, then more voters, then those that are up, then lower addresses.</summary>
    private static HashSet<Address>? SurvivorsOf(ResolverView view)
    {
        IReadOnlySet<Address> voters = view.Voters.Addresses;
        Address[] reporters = [.. view.Members.Where(view.Missed.ContainsKey)];
        HashSet<Address> running = [.. view.Members.Where(member => reporters.Any(reporter => !view.Missed[reporter].Contains(member)))];
        Dictionary<Address, HashSet<Address>> rivals = running.ToDictionary(member => member, _ => new HashSet<Address>());
        foreach (Address reporter in reporters.Where(running.Contains))
        {
            foreach (Address other in view.Missed[reporter].Where(running.Contains))
            {
                rivals[reporter].Add(other);
                rivals[other].Add(reporter);
            }
        }

        Address[] contested = [.. running.Where(member => rivals[member].Count > 0).Order()];
        Address[] others = [.. contested.Where(member => !voters.Contains(member)).OrderBy(member => rivals[member].Count)];

        // The best choice among all nodes is a maximum clique. Only the voters are few enough to try every one.
        return Choices([.. running.Except(contested)], [.. contested.Where(voters.Contains)])
            .Where(choice => view.Voters.IsQuorum(choice.Concat(view.Rejoining).ToHashSet()))
            .Select(choice => others.Aggregate(choice, (chosen, next) => rivals[next].Overlaps(chosen) ? chosen : [.. chosen, next]))
            .MaxBy(choice => (choice.Count, choice.Count(voters.Contains), -view.Joining.Count(choice.Contains)));

        IEnumerable<HashSet<Address>> Choices(HashSet<Address> chosen, Address[] open) => open is [var next, .. var rest]
            ? (rivals[next].Overlaps(chosen) ? [] : Choices([.. chosen, next], rest)).Concat(Choices(chosen, rest))
            : [chosen];
    }

    /// <summary>Akka.Remote quarantines members in a partition that lasts for minutes. Waiting would then never end.</summary>
    private static bool IsNeedlessAndQuarantined(ResolverView view)
    {
        IReadOnlySet<Address> missed = view.Missed[view.Own];
        HashSet<Address> running =
        [
            .. view.Members.Intersect(view.Voters.Addresses)
                .Where(voter => voter != view.Own && (!missed.Contains(voter) || view.Undecided.Contains(voter))),
        ];
        return running.Overlaps(missed) && view.Voters.IsQuorum(running);
    }
}
