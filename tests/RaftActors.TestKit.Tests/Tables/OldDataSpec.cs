using Akka.Configuration;
using RaftActors.Internal.Values;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A log of release 0.2.0 names no typed format. Its stream takes all commands before the upgrade is finalized.</summary>
[Trait("Tier", "Quick")]
public sealed class OldDataSpec
{
    private bool _isUpgraded;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Held_upgrade_must_take_commands_with_time_and_keys(bool isOnLeader)
    {
        using LocalCluster cluster = StartWithOldData(finalize: "manual");
        cluster.RestartAll();
        NodeId member = isOnLeader ? cluster.Serving() : cluster.Follower();

        Assert.Equal(1, cluster.Propose<int>(member, new Write("timed")));
        Assert.Equal(2, cluster.Propose<int>(member, new IdempotentCommand("key", new Count())));
        Assert.Equal(2, cluster.Propose<int>(member, new IdempotentCommand("key", new Count())));
        cluster.Remind("timer", 1);
        cluster.Pass(2);
        cluster.SnapshotAll();
        cluster.RestartAll();

        cluster.AssertLines("timed", "timer");
        Assert.All(cluster.Members, m => Assert.Equal(2, cluster.Diary(m).Counted));
        cluster.UntilAll(s => s.FinalizationWaitsFor?.Contains("finalize = manual", StringComparison.Ordinal) == true);
    }

    [Fact]
    public void Upgrade_must_take_commands_while_a_member_stays_away()
    {
        using LocalCluster cluster = StartWithOldData(finalize: "automatic");
        cluster.Members.ToList().ForEach(m => cluster.Crash(m));
        cluster.Restart(One);
        cluster.Restart(Two);

        Assert.Equal(1, cluster.Propose<int>(cluster.Follower(), new Write("timed")));

        cluster.Restart(Three);
        cluster.UntilAll(s => s is { IsReady: true, FinalizationWaitsFor: null });
        cluster.AssertLines("timed");
    }

    /// <summary>A byte state machine appends no rules, so it leaves such a log, with one command. Each later start is typed.</summary>
    private LocalCluster StartWithOldData(string finalize)
    {
        LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => _isUpgraded ? new Diary() : new Bytes(),
            Seed = 1,
            SystemConfig = ConfigurationFactory.ParseString($"raft-actors.finalize = {finalize}"),
        });
        NodeId leader = cluster.Serving();
        AkkaFormat json = new((Akka.Actor.ExtendedActorSystem)cluster.MemberOf(leader).Run!.System!);
        byte[] command = json.Encode(new Count(), AkkaFormat.LegacyKind);
        Assert.IsType<ProposalCommitted>(cluster.Wait(cluster.BeginPropose(leader, command)));
        cluster.Pass(1);
        _isUpgraded = true;
        return cluster;
    }

    private sealed class Bytes : IStateMachine
    {
        public void Apply(CommittedEntries entries)
        {
        }
    }
}
