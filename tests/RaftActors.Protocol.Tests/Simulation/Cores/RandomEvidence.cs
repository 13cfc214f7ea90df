namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// What shells report about crashes and slow disks, true or not. A leader that is cut off looks dead to its followers if a firewall resets
/// their connections, and each of them notices at another moment.
/// </summary>
internal sealed class RandomEvidence(CoreCluster cluster, SimulationSchedule schedule)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(10);

    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(501);
    private TimeSpan _nextFirewall;

    public void Begin()
    {
        if (cluster.Profile.Firewall || (cluster.Profile.Faults != FaultKinds.None && _random.Chance(0.5)))
        {
            cluster.Time.Repeat(() => _random.Between(TimeSpan.Zero, 2 * LookEvery), () => cluster.Time.Now >= schedule.HostileTime, Turn);
        }
    }

    /// <summary>After the faults: every disk is fast again.</summary>
    public void Stop()
    {
        foreach (SimulatedMember member in cluster.Members)
        {
            member.Take(new RaftInput.DiskSpeedChanged(IsSlow: false));
        }
    }

    private void Turn()
    {
        // A paused member takes its input late, which must not be after the faults have ended.
        SimulatedMember member = _random.Pick(cluster.Members);
        if (member is not { Core: { } core, IsPaused: false })
        {
            return;
        }

        if (core.Leader is { IsNone: false } leader && leader != member.Id && leader.Value <= cluster.Members.Count
            && _random.Chance(!cluster[leader.Value].IsUp || cluster.Network.IsCut(leader, member.Id) ? 0.8 : 0.02))
        {
            member.Take(new RaftInput.PeerUnreachable(leader) { IsDown = true });
        }
        else if (cluster.Profile.Faults.HasFlag(FaultKinds.SlowDisk) && _random.Chance(0.03))
        {
            member.Take(new RaftInput.DiskSpeedChanged(member.DiskDelay > TimeSpan.Zero || _random.Chance(0.2)));
        }
        else if (member.IsLeader && cluster.Profile.Firewall && cluster.Time.Now >= _nextFirewall && _random.Chance(0.2))
        {
            CutOneByOne(member);
        }
    }

    /// <summary>The leader's lease then rests on one follower alone, which loses it just when the others have begun to campaign.</summary>
    private void CutOneByOne(SimulatedMember leader)
    {
        _nextFirewall = cluster.Time.Now + (2 * SimulationProfile.ElectionTimeoutMax);
        cluster.HealLinks();
        SimulatedMember last = _random.Pick(cluster.Members);
        foreach (SimulatedMember follower in cluster.Members.Where(m => m != leader))
        {
            TimeSpan lease = SimulationProfile.ElectionTimeoutMin;
            cluster.Time.In(follower == last ? _random.Between(lease, lease * 1.3) : TimeSpan.Zero, () =>
            {
                if (cluster.Time.Now < schedule.HostileTime && !follower.IsPaused)
                {
                    cluster.Cut(leader, follower);
                    cluster.Cut(follower, leader);
                    follower.Take(new RaftInput.PeerUnreachable(leader.Id) { IsDown = true });
                }
            });
        }
    }
}
