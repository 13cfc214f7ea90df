using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Nothing enters the log of a typed stream before all members can read it, and what a member cannot read pauses it.</summary>
[Trait("Tier", "Quick")]
public sealed class TypedUpgradeSpec
{
    [Theory]
    [InlineData(1U)]
    [InlineData(2U)]
    public void First_command_of_a_new_stream_must_run_under_its_version_with_two_of_three_members(uint member)
    {
        using LocalCluster cluster = Start(4, _ => new Ledger(2), "wait-for-all-founders = off");
        cluster.Crash(Three);
        cluster.RunUntil(() => cluster.Leader is not null);

        Assert.Equal(5, cluster.Propose<long>(new NodeId(member), new Bonus(5)));
    }

    [Fact]
    public void Command_that_requires_a_version_must_be_refused_until_it_is_effective()
    {
        int third = 1;
        using LocalCluster cluster = Start(5, id => new Ledger(id == Three ? third : 2));
        cluster.Send(new Deposit(100));
        EntryId last = cluster.Status(cluster.Serving()).LastEntry;
        AssertBonusIsRefused(cluster);
        Assert.Equal(last, cluster.Status(cluster.Serving()).LastEntry);

        third = 2;
        cluster.Redeploy(Three);

        Assert.Equal(105, cluster.Send(new Bonus(5)));
    }

    [Fact]
    public void Member_must_pause_at_a_property_that_it_does_not_know_and_continue_after_its_upgrade()
    {
        HashSet<NodeId> deployed = [One, Two, Three];
        using LocalCluster cluster = Start(6, id => deployed.Contains(id) ? new Second.Till() : new First.Till());
        cluster.Send(new Second.Sell(5, 0));
        Assert.Equal(85, cluster.Send(new Second.Sell(100, Discount: 20)));

        deployed.Remove(Two);
        cluster.Redeploy(Two);

        Assert.Contains("Discount", cluster.Until(Two, StreamHealth.NeedsUpgrade).HealthReason, StringComparison.Ordinal);
        Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(Two));
        Assert.Equal(86, cluster.Send(new Second.Sell(1, 0)));
        deployed.Add(Two);
        cluster.Redeploy(Two);
        cluster.UntilAll(s => s.IsReady && s.VerifiedIndex == s.CommitIndex);
        Assert.All(cluster.Members, m => Assert.Equal(86, cluster.TypedStateMachine<Second.Till>(m).Save()));
    }

    private static void AssertBonusIsRefused(LocalCluster cluster) => Assert.All(cluster.Members, m => Assert.Equal(
        RefusalCode.VersionNotEffective, Assert.IsType<ProposalRefused>(cluster.Wait(cluster.BeginPropose(m, new Bonus(5)))).Code));

    private static class First
    {
        public sealed record Sell(long Price);

        public sealed class Till : Total, IStateMachine<Sell, long>
        {
            public long Apply(Sell command) => Sum += command.Price;
        }
    }

    private static class Second
    {
        public sealed record Sell(long Price, long Discount);

        public sealed class Till : Total, IStateMachine<Sell, long>
        {
            public long Apply(Sell command) => Sum += command.Price - command.Discount;
        }
    }

    private abstract class Total : ISnapshotOf<long>
    {
        protected long Sum { get; set; }

        public long Save() => Sum;

        public void Load(long state) => Sum = state;
    }
}
