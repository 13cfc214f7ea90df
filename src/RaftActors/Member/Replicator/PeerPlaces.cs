using System.Collections.Immutable;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Where each member may be. The log names the address that a member had when the membership was changed last; machines move. So what an
/// operator configures now comes first, then what the log says; and a member that has spoken from somewhere else, and has proved to be the
/// same, is there.
/// </summary>
internal sealed class PeerPlaces(ImmutableArray<Member> configured)
{
    private readonly Dictionary<NodeId, Place> _places = [];

    /// <summary>Where to look for a member now.</summary>
    /// <param name="member">The member, with its address in the log.</param>
    public string AddressOf(Member member)
    {
        if (!_places.TryGetValue(member.Id, out Place? place))
        {
            string? own = configured.IsDefaultOrEmpty ? null : configured.FirstOrDefault(m => m.Id == member.Id)?.Address;
            place = new Place(own, member.Address);
            _places.Add(member.Id, place);
        }
        else if (place.Logged != member.Address)
        {
            // The membership was changed while this node runs: nothing is newer.
            place.Logged = member.Address;
            place.Current = member.Address;
        }

        return place.Current;
    }

    /// <summary>The address is the one that a member of this id was found at, or was given now.</summary>
    public void MovedTo(NodeId id, string address)
    {
        if (_places.TryGetValue(id, out Place? place))
        {
            place.Current = address;
            place.Seen = address;
        }
        else
        {
            _places.Add(id, new Place(address, address));
        }
    }

    /// <summary>The member does not answer where it was looked for: the next place to look, in turn; null when there is no other.</summary>
    public string? NextOf(NodeId id)
    {
        if (!_places.TryGetValue(id, out Place? place))
        {
            return null;
        }

        string[] all = [.. new[] { place.Seen, place.Configured, place.Logged }.OfType<string>().Distinct(StringComparer.Ordinal)];
        int next = (Array.IndexOf(all, place.Current) + 1) % all.Length;
        if (all[next] == place.Current)
        {
            return null;
        }

        place.Current = all[next];
        return place.Current;
    }

    private sealed class Place(string? configured, string logged)
    {
        public string? Configured { get; } = configured;

        public string Logged { get; set; } = logged;

        public string? Seen { get; set; }

        public string Current { get; set; } = configured ?? logged;
    }
}
