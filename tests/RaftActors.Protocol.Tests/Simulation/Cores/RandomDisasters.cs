namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// Loses a majority, some members permanently and some only partitioned; forces a recovery on the most up-to-date survivor; and in the end
/// those that were gone come back with their old disks. Members also leap to a new epoch's term, as in a restore, but one by one and amid
/// other faults, so that leaders compete with their gaps.
/// </summary>
internal sealed class RandomDisasters(CoreCluster cluster, SimulationSchedule schedule)
{
    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(32);
    private readonly SimulationRandom _epochs = new SimulationRandom(schedule.Seed).Fork(134);

    /// <summary>Recoveries that were forced.</summary>
    public int Recoveries { get; private set; }

    /// <summary>Schedules one or two disasters.</summary>
    public void Begin()
    {
        if (!cluster.Profile.Disasters)
        {
            return;
        }

        cluster.Time.In(_random.Between(TimeSpan.FromMilliseconds(400), schedule.HostileTime / 2), Strike);
        if (_random.Chance(0.3))
        {
            cluster.Time.In(_random.Between(schedule.HostileTime / 2, schedule.HostileTime * 0.8), Strike);
        }

        for (int leaps = _epochs.Below(8); leaps > 0; leaps--)
        {
            cluster.Time.In(_epochs.Between(TimeSpan.Zero, schedule.HostileTime * 0.8), Leap);
        }
    }

    /// <summary>Before the members start: some streams are founded in an epoch, like those of a restored catalog.</summary>
    internal void ChooseFounding() => cluster.FoundsInEpoch = cluster.Profile.Disasters && _epochs.Chance(0.2);

    private void Leap()
    {
        SimulatedMember member = _epochs.Pick(cluster.Members);

        // Earlier than now, because a restore takes time, and a recovery that follows must be able to outrun it.
        Term term = Epochs.Begin(cluster.Date - TimeSpan.FromSeconds(2), Term.Zero, LogIndex.Zero);
        if (member.Core is { } core && core.Term < term && member.Journal.DurableIndex > LogIndex.Zero)
        {
            cluster.Crash(member);
            member.Journal.EnterTerm(term);
            cluster.Restart(member);
            cluster.NobodyActs();
        }
    }

    private void Strike()
    {
        SimulatedMember[] voters = [.. cluster.Members.Where(m => cluster.Leader?.Core!.Membership.IsVoter(m.Id) ?? cluster.InitialMembership.IsVoter(m.Id))];
        int doomed = (voters.Length / 2) + _random.Below(voters.Length - (voters.Length / 2));
        SimulatedMember[] away = [.. voters.OrderBy(_ => _random.Next()).Take(doomed)];
        cluster.Trace?.Invoke($"DISASTER: {string.Join(',', away.Select(m => m.Id))}");
        if (_random.Chance(0.4))
        {
            // Cut off, perhaps with a leader and clients of their own.
            cluster.Partition(away);
        }
        else
        {
            foreach (SimulatedMember member in away.Where(m => m.IsUp))
            {
                cluster.Crash(member);
            }
        }

        cluster.Time.In(_random.Between(2 * SimulationProfile.ElectionTimeoutMax, 5 * SimulationProfile.ElectionTimeoutMax), () => Recover(away));
    }

    private void Recover(SimulatedMember[] away)
    {
        SimulatedMember[] survivors = [.. cluster.Members.Except(away).Where(m => m.IsUp && m.Core!.Generation == cluster.Generation && (cluster.InitialMembership.Find(m.Id) ?? m.Core.Membership.Find(m.Id)) is not null)];
        if (survivors.Length > 1 && _random.Chance(0.3))
        {
            // Somebody is forgotten.
            survivors = survivors[1..];
        }

        foreach (SimulatedMember candidate in survivors.OrderByDescending(m => m.Core!.LastEntry.Term).ThenByDescending(m => m.Core!.LastEntry.Index))
        {
            SimulatedMember[] named = [.. survivors.Where(m => candidate.Core is { } core && core.Membership.Find(m.Id) is not null)];
            if (candidate.IsUp && named.Contains(candidate))
            {
                OperatorRequest request = cluster.ForceRecovery(candidate, named, beginsEpoch: _epochs.Chance(0.8));
                cluster.NobodyActs();
                if (request.Answer is not Effect.RecoveryRefused)
                {
                    Recoveries++;
                    return;
                }
            }
        }
    }
}
