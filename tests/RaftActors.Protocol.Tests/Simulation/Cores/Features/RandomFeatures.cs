using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>
/// Clients that use timers, keys and readers, and an operator who deploys, skips and rebuilds, amid all other faults. A run has at most one
/// kind of trouble with the application, and at most one wrong date.
/// </summary>
internal sealed class RandomFeatures(CoreCluster cluster, SimulationSchedule schedule, FeatureWorld world)
{
    private static readonly TimeSpan OperatorPause = TimeSpan.FromMilliseconds(120);
    private static readonly TimeSpan Outage = 2 * SimulationProfile.ElectionTimeoutMax;

    private readonly SimulationRandom _random = new SimulationRandom(schedule.Seed).Fork(350);
    private Trouble _trouble;
    private bool _deploys;
    private bool _isRepaired;
    private string _confirmation = "";

    private enum Trouble
    {
        None,
        Corruption,
        FailsEverywhere,
        FailsOnAllButOne,
    }

    private bool IsHostile => cluster.Time.Now < schedule.HostileTime;

    // In half of the runs. It goes by the seed, because a draw would also change the other half, which has a regression test.
    private bool BlocksLeaders => schedule.Seed % 2 == 1;

    // In a third of the runs with mistakes, bad commands come in series, and leaders are lost right after a command that only they apply.
    private bool LosesLeaders => cluster.Profile.Mistakes && schedule.Seed % 3 == 0;

    private bool IsBetweenSeries => LosesLeaders && !BlocksLeaders && cluster.Time.Now.Milliseconds >= 300;

    private SimulatedReplica? Leader => Running(cluster.Leader);

    public void Begin()
    {
        (_trouble, _deploys) = (_random.Pick(Enum.GetValues<Trouble>()), _random.Chance(0.5));
        _trouble = cluster.Profile.Mistakes ? Trouble.None : _trouble;
        SimulatedMember victim = _random.Pick(cluster.Members);

        // By the seed, like BlocksLeaders.
        world.Migrates = world.HasBadData = schedule.Seed % 4 == 0;

        // A single voter is its own majority, so time follows its date.
        TimeSpan error = TimeSpan.FromHours(cluster.Profile.Voters > 1 ? _random.Pick([0, 1, 1, -1]) : 0);
        cluster.Time.In(_random.Between(TimeSpan.Zero, schedule.HostileTime), () => world.DateErrors[victim.Id] = error);
        cluster.Time.In(_random.Between(TimeSpan.Zero, schedule.HostileTime), CauseTrouble);
        cluster.Time.Repeat(
            () => _random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(25)),
            () => !IsHostile,
            () => Propose(Running(_random.Pick([.. cluster.Members.Where(m => m.IsLeader).DefaultIfEmpty()]))));
        cluster.Time.Repeat(
            () => _random.Between(TimeSpan.Zero, 2 * OperatorPause), () => _isRepaired, () => Operate(_random.Pick(cluster.Members)));
        if (LosesLeaders)
        {
            cluster.Time.Repeat(() => _random.Between(Outage, 2 * Outage), () => !IsHostile, LoseLeader);
        }
    }

    /// <summary>Waits until the operator has repaired everything and every timer has fired. Null if that happens.</summary>
    public string? Finish()
    {
        _isRepaired = cluster.RunUntil(IsSound, TimeSpan.FromSeconds(20));
        return _isRepaired ? null : "the features do not settle: " + string.Join("; ", cluster.Members.Select(m => m.Replica is { } replica
            ? $"{m.Id} has {replica.Application.Digest:x} at {m.AppliedIndex} in version {replica.Application.State.Rules.Value.Version}"
                + $"{(replica.Application.HasTimers ? " with timers" : "")} {replica.Failure}"
            : $"{m.Id} is down"));
    }

    private static SimulatedReplica? Running(SimulatedMember? member) => member is { IsPaused: false } ? member.Replica : null;

    private bool IsSound() => cluster.Leader is { Replica: { } leader, Core: { } raft } && raft.CommitIndex == raft.LastEntry.Index
        && cluster.Members.All(member => member.AppliedIndex == raft.CommitIndex && member.Core?.Leader == raft.Leader
            && member.Replica is { Failure: null, IsBusy: false, IsDisputed: false, Application: { HasTimers: false } application }
            && application.Digest == leader.Application.Digest && application.State.Rules.Value.Version == (_deploys ? 2 : 1));

    private void Propose(SimulatedReplica? leader)
    {
        SimulatedCommand add = new(SimulatedOperation.Add, cluster.NextValue(), (byte)_random.Below(3), (byte)_random.Below(80));
        int choice = _random.Below(10);
        if (choice == 0 && leader is not null)
        {
            Hold(leader, $"reader {add.Value}");
            return;
        }

        if (cluster.Profile.Mistakes && !IsBetweenSeries && _random.Chance(0.15))
        {
            if (BlocksLeaders && _random.Chance(0.1))
            {
                leader?.Block(_random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(400)));
            }

            // Mostly a plain bug. Otherwise it passes everywhere until a bad build comes, or only on some members.
            byte passesOn = _random.Pick<byte>([0, 0, 0, 0, 0, byte.MaxValue, byte.MaxValue, (byte)_random.Below(LosesLeaders ? 1 : 256)]);
            leader?.Propose((add with { Operation = SimulatedOperation.Throw, Argument = passesOn }).Encode());
            return;
        }

        leader?.Propose(choice switch
        {
            1 => CommandVersion.Wrap(2, add.Encode()),
            2 => (add with { Operation = SimulatedOperation.Cancel }).Encode(),
            < 6 => (add with { Operation = SimulatedOperation.Schedule }).Encode(),
            _ => CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, $"key {_random.Below(12)}", add.Encode()),
        });
    }

    /// <summary>Cuts the leader off as soon as it has applied such a command.</summary>
    private void LoseLeader()
    {
        if (cluster.Leader is not { } leader || Running(leader) is not { } replica)
        {
            return;
        }

        SimulatedCommand odd = new(SimulatedOperation.Throw, cluster.NextValue(), Timer: 1, Argument: (byte)(1 << (int)leader.Id.Value));
        EntryId? entry = null;
        bool isCutOff = false;
        cluster.Time.Repeat(() => TimeSpan.FromMilliseconds(1), () => isCutOff || !MayGoOn(), () =>
        {
            if (MayGoOn() && replica.Application.AppliedIndex >= (entry ??= replica.Propose(odd.Encode()))?.Index)
            {
                isCutOff = true;
                cluster.Partition([leader]);
                cluster.Time.In(Outage, cluster.Network.Heal);
            }
        });

        bool MayGoOn() => IsHostile && leader.IsLeader && Running(leader) == replica && replica.Failure is null;
    }

    /// <summary>As <c>HoldLogAsync</c> does: records the position, and then asks whether all members still have it.</summary>
    private void Hold(SimulatedReplica leader, string reader)
    {
        SimulatedMember member = cluster.Members.First(m => m.Replica == leader);

        // A new reader starts at the oldest entry, which a member that lags may compact before it learns of the reader.
        LogIndex position = member.AppliedIndex.Value % 4 == 0 ? member.AppliedIndex : member.Core!.LogBase.Index;
        if (leader.Propose(CommandEnvelope.Wrap(EnvelopeKind.Reader, position.Value, reader, [])) is not { } entry)
        {
            return;
        }

        bool isReleased = false;
        cluster.Time.In(_random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(100)), () =>
        {
            if (Running(member) == leader && member.AppliedIndex >= entry.Index && member.Core!.TermAt(entry.Index) == entry.Term)
            {
                leader.Ask(new HoldRequest(reader, position, entry.Index), answer =>
                {
                    if (answer.Outcome == RequestOutcome.Done && !isReleased)
                    {
                        world.OnHoldConfirmed(reader, position);
                    }
                });
            }
        });
        cluster.Time.In(_random.Between(TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(700)), Release);

        void Release()
        {
            isReleased = true;
            world.OnHoldReleased(reader);
            if (!_isRepaired && Leader?.Propose(CommandEnvelope.Wrap(EnvelopeKind.Reader, CommandEnvelope.Released, reader, [])) is null)
            {
                cluster.Time.In(OperatorPause, Release);
            }
        }
    }

    private void CauseTrouble()
    {
        SimulatedMember victim = (_random.Chance(0.5) ? cluster.Leader : null) ?? _random.Pick(cluster.Members);
        world.IsBroken = cluster.Profile.Mistakes && _random.Chance(0.5);
        if (_trouble == Trouble.Corruption)
        {
            victim.Replica?.Application.Corrupt();
        }

        for (int left = _trouble >= Trouble.FailsEverywhere ? _random.Between(1, 3) : 0; left > 0; left--)
        {
            byte immune = (byte)(_trouble == Trouble.FailsOnAllButOne ? victim.Id.Value : 0);
            Leader?.Propose(new SimulatedCommand(SimulatedOperation.Fail, cluster.NextValue(), Argument: immune).Encode());
        }
    }

    private void Operate(SimulatedMember member)
    {
        if (Running(member) is not { IsBusy: false } replica)
        {
            return;
        }

        // Nobody knows of bad data before a migration has failed on it.
        if (world.Migrates && !IsHostile && world.Seen.ContainsKey("migrations failed"))
        {
            world.HasBadData = false;
            replica.RetryMigration();
        }

        // Until the stream has its first rules, a newer build could found it without the absent members.
        if (_deploys && replica.Application.State.Rules.Value.Format > 0 && world.Upgraded.Add(member.Id))
        {
            member.Restart();
        }
        else if (replica.Application.Stopped is { Suspects: { } failed })
        {
            Repair(member, failed.From);
        }
        else if (replica.Failure is not null || replica.IsDisputed
            || (IsHostile && _trouble < Trouble.FailsEverywhere && !cluster.Profile.Mistakes && _random.Chance(0.3)))
        {
            replica.Ask(new RebuildRequest(), answer => world.Count($"rebuilds {answer.Outcome}"));
        }
    }

    private void Repair(SimulatedMember stopped, LogIndex entry)
    {
        if ((_trouble == Trouble.FailsOnAllButOne || cluster.Profile.Mistakes) && !IsHostile)
        {
            world.IsFixed = true;
            stopped.Restart();
        }
        else if (!cluster.Profile.Mistakes)
        {
            Leader?.Ask(_random.Chance(0.5) ? new SkipRequest(entry, isConfirmed: true) : new SkipRequest(entry, _confirmation), answer =>
            {
                world.Count($"skips {answer.Outcome}");
                _confirmation = (answer as SkipAnswer)?.Confirmation ?? _confirmation;
            });
        }
    }
}
