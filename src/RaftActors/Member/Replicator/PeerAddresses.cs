using System.Collections.Immutable;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Decides at which address to look for each member. The log has a member's address as of the last membership change, but machines move. So
/// the configured address comes first, and then the logged one. A member that has sent from another address, and has proved its identity,
/// is looked for there.
/// </summary>
internal sealed class PeerAddresses(ImmutableArray<Member> configured)
{
    /// <summary>The addresses that are known for each member that has been looked up or seen.</summary>
    private readonly Dictionary<NodeId, KnownAddresses> _members = [];

    /// <summary>
    /// Returns the address at which to look for a member now. At first that is the configured one, or else the logged one. If a membership
    /// change logs a new address while this node runs, that takes over.
    /// </summary>
    /// <param name="member">The member, with its address in the log.</param>
    public string AddressOf(Member member)
    {
        if (!_members.TryGetValue(member.Id, out KnownAddresses? known))
        {
            string? fromSettings = configured.IsDefaultOrEmpty ? null : configured.FirstOrDefault(m => m.Id == member.Id)?.Address;
            known = new KnownAddresses(fromSettings, member.Address);
            _members.Add(member.Id, known);
        }
        else if (known.Logged != member.Address)
        {
            // The membership was changed while this node runs, so the logged address is the newest that is known.
            known.Logged = member.Address;
            known.Current = member.Address;
        }

        return known.Current;
    }

    /// <summary>Records that a member has been found at this address, which is used from now on.</summary>
    public void MovedTo(NodeId id, string address)
    {
        if (_members.TryGetValue(id, out KnownAddresses? known))
        {
            known.Current = address;
            known.Seen = address;
        }
        else
        {
            _members.Add(id, new KnownAddresses(address, address));
        }
    }

    /// <summary>
    /// Switches to the next known address of a member that does not answer, going round the seen, the configured and the logged one.
    /// </summary>
    /// <returns>The address to try now; null if no other is known.</returns>
    public string? NextOf(NodeId id)
    {
        if (!_members.TryGetValue(id, out KnownAddresses? known))
        {
            return null;
        }

        string[] all = [.. new[] { known.Seen, known.Configured, known.Logged }.OfType<string>().Distinct(StringComparer.Ordinal)];
        int next = (Array.IndexOf(all, known.Current) + 1) % all.Length;
        if (all[next] == known.Current)
        {
            return null;
        }

        known.Current = all[next];
        return known.Current;
    }

    /// <summary>The addresses that are known for one member, by their source, and the one in use.</summary>
    private sealed class KnownAddresses(string? configured, string logged)
    {
        /// <summary>The member's address in this node's definition of the stream; null if that does not name the member.</summary>
        public string? Configured { get; } = configured;

        /// <summary>The member's address in the latest membership of the log.</summary>
        public string Logged { get; set; } = logged;

        /// <summary>The address at which the member last turned up unexpectedly, and proved its identity; null if it never has.</summary>
        public string? Seen { get; set; }

        /// <summary>The address at which the member is looked for now.</summary>
        public string Current { get; set; } = configured ?? logged;
    }
}
