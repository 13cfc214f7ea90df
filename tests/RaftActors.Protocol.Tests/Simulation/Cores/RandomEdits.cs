namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// Operators who edit member lists and mix up data folders. A member with data restarts with any list, empty nodes start with a list in
/// which they have a quorum, and two members start on each other's disks. None of it may have an effect on the stream.
/// </summary>
internal sealed class RandomEdits(CoreCluster cluster, SimulationSchedule schedule)
{
    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(171);

    public void Begin()
    {
        if (cluster.Profile.Edits)
        {
            cluster.Time.Repeat(Delay, () => cluster.Time.Now >= schedule.HostileTime, Turn);
        }
    }

    private TimeSpan Delay() => _random.Between(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(900));

    private void Turn()
    {
        SimulatedMember[] founded = [.. cluster.Members.Where(m => m.IsUp && m.HasExactFounding && !m.Journal.IsRotten)];
        if (founded.Length > 0)
        {
            Strike(_random.Pick(founded), _random.Pick(founded));
        }
    }

    private void Strike(SimulatedMember member, SimulatedMember other)
    {
        switch (_random.Below(4))
        {
            case 0 when member != other:
                member.Crash();
                other.Crash();
                member.StartOnDiskOf(other);
                other.StartOnDiskOf(member);
                member.Start();
                other.Start();
                break;
            case 1:
                ListEmptyNodes(member);
                break;
            default:
                member.RestartWith(AnyList(member));
                break;
        }
    }

    // They wait for all listed nodes. Otherwise a fault that hides the holder lets them found a second history, which is allowed.
    private void ListEmptyNodes(SimulatedMember holder)
    {
        SimulatedMember[] empty = [.. cluster.Members.Where(m =>
            m.Core is { Founding: null } && cluster.InitialMembership.Find(m.Id) is null)];
        StreamMembership list = new([.. empty.Append(holder).Select(m => cluster.Profile.MemberOf(m.Id, MemberKind.Voter))]);
        foreach (SimulatedMember member in empty)
        {
            member.RestartWith(list);
        }
    }

    private StreamMembership AnyList(SimulatedMember member)
    {
        if (_random.Chance(0.15))
        {
            return StreamMembership.Empty;
        }

        double share = _random.Pick([0, 0.5, 1]);
        return new StreamMembership([.. cluster.Members.Where(m => m == member || _random.Chance(share))
            .Select(m => cluster.Profile.MemberOf(m.Id, m == member || _random.Chance(0.7) ? MemberKind.Voter : MemberKind.Learner))]);
    }
}
