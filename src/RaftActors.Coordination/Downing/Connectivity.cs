using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>Which members of a cluster reach each other, as far as they have reported it, and which of them should stay.</summary>
/// <param name="members">All members that are not on their way out.</param>
/// <param name="missed">For each member whose report has arrived, and for this node, the members that do not answer it.</param>
internal sealed class Connectivity(IReadOnlySet<Address> members, IReadOnlyDictionary<Address, IReadOnlySet<Address>> missed)
{
    /// <summary>
    /// A set of members that all reach each other and include a quorum of the voters; null if there is none. It prefers more members,
    /// then more voters, then lower addresses, so nodes with the same reports choose the same.
    /// </summary>
    /// <param name="voters">The addresses of the voters.</param>
    /// <param name="isQuorum">Whether these members include enough of them.</param>
    public HashSet<Address>? Survivors(IReadOnlySet<Address> voters, Func<IReadOnlySet<Address>, bool> isQuorum)
    {
        Address[] reporters = [.. members.Where(missed.ContainsKey)];
        HashSet<Address> running = [.. members.Where(member => reporters.Any(reporter => !missed[reporter].Contains(member)))];
        Dictionary<Address, HashSet<Address>> rivals = running.ToDictionary(member => member, _ => new HashSet<Address>());
        foreach (Address reporter in reporters.Where(running.Contains))
        {
            foreach (Address other in missed[reporter].Where(running.Contains))
            {
                rivals[reporter].Add(other);
                rivals[other].Add(reporter);
            }
        }

        Address[] contested = [.. running.Where(member => rivals[member].Count > 0).Order()];
        Address[] others = [.. contested.Where(member => !voters.Contains(member)).OrderBy(member => rivals[member].Count)];

        // The best choice among all nodes is a maximum clique. Only the voters are few enough to try every one.
        return Choices([.. running.Except(contested)], [.. contested.Where(voters.Contains)])
            .Where(choice => isQuorum(choice))
            .Select(choice => others.Aggregate(choice, (chosen, next) => rivals[next].Overlaps(chosen) ? chosen : [.. chosen, next]))
            .MaxBy(choice => (choice.Count, choice.Count(voters.Contains)));

        IEnumerable<HashSet<Address>> Choices(HashSet<Address> chosen, Address[] open) => open is [var next, .. var rest]
            ? (rivals[next].Overlaps(chosen) ? [] : Choices([.. chosen, next], rest)).Concat(Choices(chosen, rest))
            : [chosen];
    }
}
