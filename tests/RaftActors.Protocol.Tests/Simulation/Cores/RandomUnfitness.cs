namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// State machines that stop or hang, storage that a leader cannot read, and a balancer, amid all other faults. This tests safety;
/// <see cref="ServiceCheck"/> tests that clients are served meanwhile.
/// </summary>
internal sealed class RandomUnfitness(CoreCluster cluster, SimulationSchedule schedule)
{
    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(181);

    public void Begin()
    {
        if (cluster.Profile.Unfitness)
        {
            // A paused member takes its input late, which must not be after the faults have ended.
            cluster.Time.Repeat(Delay, () => cluster.Time.Now >= schedule.HostileTime, Turn);
        }
    }

    private TimeSpan Delay() => _random.Between(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(700));

    private void Turn()
    {
        SimulatedMember member = (_random.Chance(0.5) ? cluster.Leader : null) ?? _random.Pick(cluster.Members);
        if (member is { IsUp: true, IsPaused: false })
        {
            Strike(member);
        }
    }

    private void Strike(SimulatedMember member)
    {
        switch (_random.Below(7))
        {
            case 0:
                member.FailStateMachine();
                break;
            case 1:
                member.HangStateMachine();
                break;
            case 2:
                member.DamageSnapshots();
                break;
            case 3:
                member.BreakReads();
                break;
            case 4:
                cluster.Balance(member, _random.Pick(cluster.Members).Id);
                break;
            default:
                _random.Pick(cluster.Members).RestoreFitness();
                break;
        }
    }
}
