namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// Empties the disks of voters, and leaves the repair to the leaders. During a healing the leader crashes, the member loses its new disk
/// too, another voter loses its disk, or an operator removes the member. In the end a replaced disk returns.
/// </summary>
internal sealed class RandomHealings(CoreCluster cluster, SimulationSchedule schedule)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(371);

    // The members that are not healed yet, as they were before their loss.
    private readonly List<(Member Member, SimulatedJournal Disk)> _lost = [];
    private (Member Member, SimulatedJournal Disk)? _lastHealed;
    private (NodeId Id, OperatorRequest Request)? _removal;
    private bool _stopped;

    public void Begin()
    {
        if (cluster.Profile.Healing)
        {
            cluster.Time.In(_random.Between(Interval, schedule.HostileTime / 2), Tick);
        }
    }

    /// <summary>After the faults: waits for the open healings. Returns what is wrong, or null.</summary>
    public string? Finish()
    {
        _stopped = true;
        return !cluster.RunUntil(() => _lost.Count == 0, Limit)
            ? $"member {_lost[0].Member.Id} is not healed ({cluster.Leader?.Core!.HealingStatus}): {Simulator.Describe(cluster)}"
            : WhyFormerDiskCounts();
    }

    private void Tick()
    {
        if (cluster.Leader is { Core: { IsReady: true } core } leader)
        {
            Review(core);
            if (!_stopped && _random.Chance(0.15))
            {
                Strike(leader, core.Membership);
            }
        }

        cluster.IsRepairing = _lost.Count > 0;
        if (!_stopped || _lost.Count > 0)
        {
            cluster.Time.In(Interval, Tick);
        }
    }

    private void Review(RaftCore leader)
    {
        StreamMembership committed = leader.MembershipAt(leader.CommitIndex);
        foreach ((Member before, SimulatedJournal disk) in _lost.ToArray())
        {
            Member? now = committed.Find(before.Id);
            bool isRemoved = now is null && _removal?.Id == before.Id;
            bool isHealed = now == before && committed.TenureOf(before.Id).Incarnation == cluster[before.Id.Value].Core?.Incarnation;
            if (isRemoved || (isHealed && (_removal?.Id != before.Id || _removal.Value.Request.Answer is not Effect.ChangeAccepted)))
            {
                _lost.Remove((before, disk));
                _lastHealed = isHealed ? (before, disk) : null;
                _removal = _removal?.Id == before.Id ? null : _removal;
            }
        }
    }

    private void Strike(SimulatedMember leader, StreamMembership membership)
    {
        SimulatedMember victim = _random.Pick(cluster.Members);
        bool mayLoseOneMore = _lost.Count == 0 || (_lost.Count == 1 && membership.Voters.Length >= 5);
        if (mayLoseOneMore && _lost.TrueForAll(lost => lost.Member.Id != victim.Id) && RandomLosses.MayLose(cluster, victim))
        {
            _lost.Add((membership.Find(victim.Id)!, victim.Journal));
            Restart(victim, new SimulatedJournal(), "LOSES ITS JOURNAL");
        }
        else if (membership.Healing is { } healing)
        {
            switch (_random.Below(5))
            {
                case 0 or 1:
                    cluster.Crash(leader);
                    cluster.Restart(leader);
                    break;
                case 2 or 3 when _lost.Exists(lost => lost.Member.Id == healing.Id):
                    Restart(cluster[healing.Id.Value], new SimulatedJournal(), "LOSES ITS JOURNAL AGAIN");
                    break;
                case 4 when _removal is null:
                    _removal = (healing.Id, cluster.Change(leader, new MembershipChange.Remove(healing.Id)));
                    break;
            }
        }
    }

    private string? WhyFormerDiskCounts()
    {
        if (_lastHealed is not ({ Id: var id }, { DurableIndex.Value: > 0 } former) || !RandomLosses.MayLose(cluster, cluster[id.Value]))
        {
            return null;
        }

        SimulatedMember member = cluster[id.Value];
        SimulatedJournal current = member.Journal;
        Restart(member, former, "GETS ITS FORMER DISK");
        bool counts = cluster.RunUntil(
            () => cluster.Leader?.Core!.KnownIncarnation(id) == member.Core!.Incarnation, 5 * SimulationProfile.ElectionTimeoutMax);
        Restart(member, current, "GETS ITS CURRENT DISK");
        cluster.RunFor(2 * SimulationProfile.ElectionTimeoutMax);
        return counts ? $"the former disk of member {id} was accepted" : null;
    }

    private void Restart(SimulatedMember member, SimulatedJournal disk, string what)
    {
        cluster.Trace?.Invoke($"{member.Id} {what}");
        member.PutBack(disk);
        cluster.Restart(member);
    }
}
