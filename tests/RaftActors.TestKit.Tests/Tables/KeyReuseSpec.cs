using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A repetition is told from another command with the same key, also when the application's types have changed.</summary>
[Trait("Tier", "Quick")]
public sealed class KeyReuseSpec
{
    private const string Compares = $"state-check-interval = 1s, {NoReserve}";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Commands_that_differ_only_in_their_type_must_not_share_a_key(bool hasSnapshot)
    {
        using LocalCluster cluster = Start(1, _ => new First.Shop(), Compares);
        Assert.Equal(1, Once(cluster, new First.Cart.Clear(7)));
        if (hasSnapshot)
        {
            cluster.SnapshotAll();
        }

        for (int life = 0; life < 2; life++, cluster.RestartAll())
        {
            AssertRefused(cluster, new First.Wishes.Clear(7), RefusalCode.IdempotencyKeyReused);
            Assert.Equal(1, Once(cluster, new First.Cart.Clear(7)));
        }

        AssertApplied(cluster, 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Repetition_must_get_the_stored_result_during_and_after_a_deployment(bool hasSnapshot)
    {
        HashSet<NodeId> deployed = [];
        using LocalCluster cluster = Start(2, id => deployed.Contains(id) ? new Second.Shop() : new First.Shop(), Compares);
        Assert.Equal(1, Once(cluster, new First.Pay(5)));
        if (hasSnapshot)
        {
            cluster.SnapshotAll();
        }

        deployed.Add(One);
        cluster.Redeploy(One);

        // The earlier build cannot know what the new property means. It must not claim that the key was reused, nor pause.
        cluster.TransferLeadership(Two);
        AssertRefused(cluster, new Second.Charge(5, "USD"), RefusalCode.VersionNotEffective, One);
        Assert.Equal(1, Once(cluster, new Second.Charge(5), One));
        cluster.TransferLeadership(One);
        Assert.Equal(1, Once(cluster, new Second.Charge(5), One));
        Assert.Equal(1, Once(cluster, new First.Pay(5), Two));
        AssertApplied(cluster, 1);

        deployed.UnionWith([Two, Three]);
        cluster.Redeploy(Two, Three);
        foreach (NodeId leader in cluster.Members)
        {
            cluster.TransferLeadership(leader);
            Assert.Equal(1, Once(cluster, new Second.Charge(5)));
            AssertRefused(cluster, new Second.Charge(6), RefusalCode.IdempotencyKeyReused);
            AssertRefused(cluster, new Second.Charge(5, "USD"), RefusalCode.IdempotencyKeyReused);
        }

        AssertApplied(cluster, 1);
    }

    private static long Once(LocalCluster cluster, object command, NodeId? at = null) =>
        cluster.Propose<long>(at ?? cluster.Serving(), new IdempotentCommand("k", command));

    private static void AssertRefused(LocalCluster cluster, object command, RefusalCode code, NodeId? at = null) => Assert.Equal(
        code, Assert.IsType<ProposalRefused>(Assert.Throws<ProposalFailedException>(() => Once(cluster, command, at)).Answer).Code);

    private static void AssertApplied(LocalCluster cluster, long times)
    {
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy && s.VerifiedIndex == s.CommitIndex);
        Assert.All(cluster.Members, m => Assert.Equal(times, cluster.TypedStateMachine<Counting>(m).Save()));
    }

    private static class First
    {
        public interface IOrder;

        public sealed record Pay(long Amount) : IOrder;

        public static class Cart
        {
            public sealed record Clear(int User) : IOrder;
        }

        public static class Wishes
        {
            public sealed record Clear(int User) : IOrder;
        }

        public sealed class Shop : Counting, IStateMachine<IOrder, long>
        {
            public long Apply(IOrder command) => ++Count;
        }
    }

    private static class Second
    {
        public interface IOrder;

        [FormerName("Pay")]
        public sealed record Charge([FormerName("Amount")] long Cents, string Currency = "EUR", string? Note = null) : IOrder;

        public sealed class Shop : Counting, IStateMachine<IOrder, long>
        {
            public long Apply(IOrder command) => ++Count;
        }
    }

    private abstract class Counting : ISnapshotOf<long>
    {
        protected long Count { get; set; }

        public long Save() => Count;

        public void Load(long state) => Count = state;
    }
}
