using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>Tells a node that is no voter whether its cluster has one: a configured voter, or a member that has announced itself.</summary>
internal sealed class VoterPresence(Voters configured)
{
    private readonly HashSet<Address> _announced = [];
    private long? _absentSince;

    public void OnAnnounced(Address voter) => _announced.Add(voter);

    /// <summary>For how many ticks the cluster has had members but no voter; null while it has a voter, or no members.</summary>
    public long? AbsentTicks(HashSet<Address> members, long now)
    {
        _announced.IntersectWith(members);
        bool isAbsent = members.Count > 0 && _announced.Count == 0 && !members.Overlaps(configured.Addresses);
        _absentSince = isAbsent ? _absentSince ?? now : null;
        return now - _absentSince;
    }
}
