namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>Writes and reads at random, mostly at members that lead, sometimes at those that do not.</summary>
internal sealed class RandomClients(CoreCluster cluster, SimulationSchedule schedule)
{
    private readonly SimulationRandom _times = new SimulationRandom(schedule.Seed).Fork(3);
    private readonly SimulationRandom _requests = new SimulationRandom(schedule.Seed).Fork(4);
    private readonly SimulationRandom _pauses = new SimulationRandom(schedule.Seed).Fork(6);
    private bool _stopped;

    /// <summary>How many requests came up so far, those that the schedule leaves out included.</summary>
    public int Count { get; private set; }

    /// <summary>Begins to submit.</summary>
    public void Begin() => cluster.Time.Repeat(Delay, () => _stopped, Turn);

    /// <summary>Submits nothing any more.</summary>
    public void Stop() => _stopped = true;

    /// <summary>Where streams may rest, clients pause now and then for long enough.</summary>
    private TimeSpan Pause() =>
        cluster.Profile.QuiesceAfter > TimeSpan.Zero && _pauses.Chance(0.02)
            ? _pauses.Between(cluster.Profile.QuiesceAfter, (2 * cluster.Profile.QuiesceAfter) + (2 * SimulationProfile.ElectionTimeoutMax))
            : TimeSpan.Zero;

    private TimeSpan Delay() => _times.Between(TimeSpan.Zero, 2 * cluster.Profile.SubmitEvery) + Pause();

    private void Turn()
    {
        Count++;
        if (!schedule.WithoutRequests.Contains(Count))
        {
            Submit(_requests.Fork((ulong)Count));
        }
    }

    private void Submit(SimulationRandom random)
    {
        SimulatedMember[] leaders = [.. cluster.Members.Where(m => m.IsLeader)];
        SimulatedMember target = leaders.Length > 0 && random.Chance(0.8) ? random.Pick(leaders) : random.Pick(cluster.Members);
        if (target.IsUp && random.Chance(0.3))
        {
            cluster.Read(target);
        }
        else if (target.IsUp)
        {
            cluster.Write(target, random.Chance(0.1) ? random.Between(5, 40) : random.Between(1, 3));
        }
    }
}
