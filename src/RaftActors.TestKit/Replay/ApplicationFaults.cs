namespace RaftActors.TestKit.Replay;

/// <summary>
/// The faults that reach a state machine. Each of them ends by itself, so that shrinking removes a fault together with its end.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="schedule">Its seed, and the faults to leave out.</param>
/// <param name="tell">Told of each fault in words. It has no effect on the run.</param>
internal sealed class ApplicationFaults(LocalCluster cluster, FaultSchedule schedule, Action<string> tell)
    : ScheduledFaults(cluster, schedule, every: TimeSpan.FromMilliseconds(200))
{
    private readonly LocalCluster _cluster = cluster;

    /// <summary>Sets all wall clocks forward, so that replicated timers become due.</summary>
    public void AdvanceClocks(TimeSpan by)
    {
        tell($"all clocks advance by {(by.Days > 0 ? $"{by.Days} d" : $"{by.TotalMinutes} min")}");
        foreach (NodeId member in _cluster.Members)
        {
            _cluster.SetClockOffset(member, _cluster.MemberOf(member).ClockOffset + by);
        }
    }

    protected override void Strike(NodeId victim, SimulationRandom random)
    {
        TimeSpan duration = random.Between(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(700));
        switch (random.Below(12))
        {
            case 0 or 1 when _cluster.Running.Contains(victim):
                CrashAndRestart([victim]);
                break;
            case 2 when _cluster.Running.Count > 0:
                CrashAndRestart(_cluster.Running);
                break;
            case 3 or 4 or 5:
                tell($"member {victim} is cut off");
                _cluster.Isolate(victim);
                if (random.Chance(0.7))
                {
                    // The others compact their logs, so the victim has to install a snapshot.
                    Later(duration * 0.9, () => TakeSnapshots(_cluster.Running.Except([victim])));
                }

                Later(duration, () =>
                {
                    tell("the network heals");
                    _cluster.HealNetwork();
                });
                break;
            case 6 or 7:
                TakeSnapshots([victim]);
                break;
            case 8:
                TakeSnapshots(_cluster.Running);
                break;
            case 9 when _cluster.Running.Contains(victim):
                _cluster.BeginStepDown(victim);
                break;
            case 10 or 11:
                AdvanceClocks(random.Pick([TimeSpan.FromMinutes(1), TimeSpan.FromHours(1), TimeSpan.FromDays(1)]));
                break;
        }

        void TakeSnapshots(IEnumerable<NodeId> members) => members.ToList().ForEach(member => _cluster.BeginTakeSnapshot(member));

        void CrashAndRestart(IReadOnlyList<NodeId> members)
        {
            string who = string.Join(", ", members);
            bool isOne = members.Count == 1;
            tell(isOne ? $"member {who} crashes" : $"members {who} crash");
            members.ToList().ForEach(member => _cluster.Crash(member, random.Chance(0.5)));
            Later(duration / members.Count, () =>
            {
                tell(isOne ? $"member {who} restarts" : $"members {who} restart");
                members.ToList().ForEach(_cluster.Restart);
            });
        }
    }
}
