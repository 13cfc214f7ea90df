namespace RaftActors.TestKit.Replay;

/// <summary>
/// Injects faults into a cluster at random times. Every fault has its own randomness, so that a schedule can leave some out without
/// changing the others.
/// </summary>
internal abstract class ScheduledFaults
{
    private readonly LocalCluster _cluster;
    private readonly FaultSchedule _schedule;
    private readonly TimeSpan _every;
    private readonly SimulationRandom _times;
    private readonly SimulationRandom _faults;
    private readonly List<(TimeSpan At, Action End)> _ends = [];
    private TimeSpan _next;

    /// <param name="cluster">The cluster.</param>
    /// <param name="schedule">Its seed, and the faults to leave out.</param>
    /// <param name="every">The mean time between two faults; zero for none.</param>
    protected ScheduledFaults(LocalCluster cluster, FaultSchedule schedule, TimeSpan every)
    {
        _cluster = cluster;
        _schedule = schedule;
        _every = every;
        SimulationRandom random = new(schedule.Seed);
        _times = random.Fork(22);
        _faults = random.Fork(23);
        _next = NextAfter(TimeSpan.Zero);
    }

    /// <summary>How many faults came up so far, those that the schedule leaves out included.</summary>
    public int Count { get; private set; }

    /// <summary>When something is due.</summary>
    public TimeSpan Next => _ends.Select(e => e.At).Append(_next).Min();

    protected bool IsStopped { get; private set; }

    /// <summary>Ends the faults that would end by themselves, and injects no more.</summary>
    public virtual void Stop()
    {
        IsStopped = true;
        _next = TimeSpan.MaxValue;
        foreach ((TimeSpan _, Action end) in _ends.ToArray())
        {
            end();
        }

        _ends.Clear();
    }

    /// <summary>Begins and ends the faults that are due.</summary>
    public virtual void Poll()
    {
        foreach ((TimeSpan At, Action End) end in _ends.Where(e => e.At <= _cluster.Now).ToArray())
        {
            _ends.Remove(end);
            end.End();
        }

        if (IsStopped || _next > _cluster.Now)
        {
            return;
        }

        _next = NextAfter(_cluster.Now);
        Count++;
        if (!_schedule.WithoutFaults.Contains(Count))
        {
            SimulationRandom random = _faults.Fork((ulong)Count);
            Strike(random.Chance(0.5) && _cluster.Leader is { } leader ? leader : random.Pick(_cluster.Members), random);
        }
    }

    protected abstract void Strike(NodeId victim, SimulationRandom random);

    protected void Later(TimeSpan after, Action end) => _ends.Add((_cluster.Now + after, end));

    private TimeSpan NextAfter(TimeSpan now) =>
        _every > TimeSpan.Zero ? now + _times.Between(TimeSpan.FromTicks(1), 2 * _every) : TimeSpan.MaxValue;
}
