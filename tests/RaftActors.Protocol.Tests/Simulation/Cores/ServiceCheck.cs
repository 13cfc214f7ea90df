namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// The liveness check for faults that last: while a quorum runs and one of its voters can serve, clients are served within a bounded time.
/// Where no voter can serve, elections calm down. It starts from a settled cluster and leaves one that can settle again.
/// </summary>
internal sealed class ServiceCheck(CoreCluster cluster, SimulationSchedule schedule)
{
    /// <summary>Enough for a log-only voter to campaign, and for leadership to pass through several unfit members.</summary>
    private static readonly TimeSpan Bound = 30 * SimulationProfile.ElectionTimeoutMax;

    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(182);
    private readonly StreamMembership _membership = cluster.Leader!.Core!.Membership;

    /// <returns>What went wrong; null when nothing did.</returns>
    public string? Run()
    {
        SimulatedMember[] members = [.. cluster.Participants];
        if (members.Any(m => m.Core!.HasLostJournal))
        {
            return null;
        }

        SimulatedMember[] voters = [.. members.Where(m => _membership.MayLead(m.Id))];
        string? failure = _random.Below(4) switch
        {
            _ when _random.Fork(1).Chance(0.15) => CheckStalledDisk(voters),
            0 => CheckBalancing(voters),
            1 => CheckStorage(members, voters),
            _ => CheckStateMachines(members, voters),
        };
        if (failure is null)
        {
            cluster.HealEverything();
        }

        return failure;
    }

    /// <summary>One voter misses entries, the others' state machines stop or hang, and the leader may die.</summary>
    private string? CheckStateMachines(SimulatedMember[] members, SimulatedMember[] voters)
    {
        SimulatedMember healthy = _random.Pick(voters);
        bool isAnyHealthy = _random.Chance(0.85);
        FallBehind(healthy, members);
        foreach (SimulatedMember member in voters.Where(m => m != healthy || !isAnyHealthy))
        {
            if (isAnyHealthy && _random.Chance(0.3))
            {
                member.HangStateMachine();
            }
            else if (!isAnyHealthy || _random.Chance(0.8))
            {
                member.FailStateMachine();
            }
        }

        // A hanging follower stops taking entries when its apply queue is full, and is then missing from the quorum.
        SimulatedMember[] hanging =
            [.. members.Where(m => m.Hangs && m.Core!.Options is not { MaxUnappliedEntries: > 999, MaxUnappliedBytes: > 9999 })];
        Array.ForEach(hanging, m => m.FailStateMachine());
        if (cluster.Leader is { } leader && leader != healthy && HasQuorumWithout(leader) && _random.Chance(0.6))
        {
            cluster.Crash(leader);
        }

        cluster.HealLinks();
        return isAnyHealthy ? Serves("although a voter can serve") : CalmsDown();
    }

    /// <summary>A member returns and needs what its leader cannot read.</summary>
    private string? CheckStorage(SimulatedMember[] members, SimulatedMember[] voters)
    {
        SimulatedMember returning = _random.Pick(members);
        FallBehind(returning, members);
        if (cluster.Leader is not { } leader || leader == returning)
        {
            return null;
        }

        // Without a new snapshot, only another voter can help.
        SimulatedMember[] others = [.. voters.Where(m => m != leader && m != returning)];
        if (others.Length > 0 && _random.Chance(0.5))
        {
            leader.BreakReads();
        }
        else
        {
            leader.DamageSnapshots();
            if (others.Length > 0 && HasQuorumWithout(others[0]) && _random.Chance(0.5))
            {
                cluster.Crash(others[0]);
            }
        }

        cluster.HealLinks();
        LogIndex needed = leader.Core!.CommitIndex;
        return cluster.RunUntil(() => returning.AppliedIndex >= needed, Bound)
            ? Serves("after a member has caught up")
            : $"member {returning.Id} is not brought up to date, since member {leader.Id} cannot read what it needs";
    }

    /// <summary>The leader's disk stops for longer than the clients may wait.</summary>
    private string? CheckStalledDisk(SimulatedMember[] voters)
    {
        SimulatedMember leader = cluster.Leader!;
        if (voters.Length < 2 || !HasQuorumWithout(leader))
        {
            return null;
        }

        leader.SlowDisk(2 * Bound);
        string? failure = Serves("although only the leader's disk has stopped");

        // Only a restart ends the write that hangs.
        cluster.Crash(leader);
        return failure;
    }

    /// <summary>The balancer picks a voter in any state, while a client writes.</summary>
    private string? CheckBalancing(SimulatedMember[] voters)
    {
        SimulatedMember leader = cluster.Leader!;
        SimulatedMember target = _random.Pick(voters);
        if (target == leader || !HasQuorumWithout(target))
        {
            return null;
        }

        int fault = _random.Below(4);
        if (fault == 0)
        {
            target.HangStateMachine();
        }

        WriteFor(5 * SimulationProfile.HeartbeatInterval);
        if (fault == 1)
        {
            target.FailStateMachine();
        }
        else if (fault == 2)
        {
            cluster.Crash(target);
        }

        int before = cluster.Writes.Count;
        Term term = leader.Core!.Term;
        cluster.Balance(leader, target.Id);
        WriteFor(2 * SimulationProfile.ElectionTimeoutMax);
        ClientWrite[] writes = [.. cluster.Writes.Skip(before)];
        return writes.Any(w => w.State == WriteState.Unknown) ? $"balancing to member {target.Id} has cost a write its result"
            : fault < 3 && (leader.Core.Term != term || writes.Any(w => w.Refusal == ProposalRefusal.Transferring))
                ? $"balancing made clients wait for member {target.Id}, which cannot serve"
            : Serves("after balancing");
    }

    private void FallBehind(SimulatedMember member, SimulatedMember[] members)
    {
        if (members.Length > 1 && HasQuorumWithout(member) && _random.Chance(0.8))
        {
            cluster.Partition([member]);
            WriteFor(_random.Between(SimulationProfile.HeartbeatInterval, 4 * SimulationProfile.ElectionTimeoutMax));
            cluster.RunFor(_random.Pick([0, 3]) * SimulationProfile.HeartbeatInterval);
        }
    }

    private void WriteFor(TimeSpan duration)
    {
        for (TimeSpan end = cluster.Time.Now + duration; cluster.Time.Now < end; cluster.RunFor(SimulationProfile.HeartbeatInterval / 3))
        {
            if (cluster.Leader is { } leader)
            {
                cluster.Write(leader);
            }
        }
    }

    /// <summary>A client tries again and again, as the runtime's shell does while it waits for a leader.</summary>
    private string? Serves(string when)
    {
        for (TimeSpan end = cluster.Time.Now + Bound; cluster.Time.Now < end; cluster.RunFor(SimulationProfile.HeartbeatInterval))
        {
            if (cluster.Leader is { HasStopped: false } leader && cluster.Write(leader) is var write
                && cluster.RunUntil(() => write.State == WriteState.Acknowledged, 2 * SimulationProfile.HeartbeatInterval))
            {
                return null;
            }
        }

        return $"no client is served {when}";
    }

    private string? CalmsDown()
    {
        cluster.RunFor(Bound / 2);
        Term? term = cluster.Leader?.Core!.Term;
        cluster.RunFor(Bound / 6);
        return term is not null && cluster.Leader?.Core!.Term == term ? null : "elections continue although no voter can serve";
    }

    private bool HasQuorumWithout(SimulatedMember member)
    {
        Dictionary<NodeId, bool> runs = cluster.Members.ToDictionary(m => m.Id, m => m.IsUp && m != member);
        return JointQuorum.Count(_membership, runs) == QuorumOutcome.Won
            && JointQuorum.HighestReached(_membership, QuorumKind.Commit, runs, static (running, id) => running[id] ? 1 : 0) > 0
            && JointQuorum.HighestReached(_membership, QuorumKind.Read, runs, static (running, id) => running[id] ? 1 : 0) > 0;
    }
}
