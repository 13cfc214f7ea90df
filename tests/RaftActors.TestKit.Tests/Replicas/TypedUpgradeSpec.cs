using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Nothing enters the log of a typed stream before all members can read it, and what a member cannot read pauses it.</summary>
[Trait("Tier", "Quick")]
public sealed class TypedUpgradeSpec
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Format_of_0_2_0_must_be_written_until_the_last_member_is_upgraded(ulong seed)
    {
        using LocalCluster cluster = Start(seed, _ => new SavedLedger(2));
        cluster.Network.Rewrite = (from, to, frame) => from == Three || to == Three ? Frames.AsOldRelease(frame) : frame;
        cluster.RunUntil(() => cluster.Leader is not null);
        Assert.All(cluster.Members, m => Assert.True(IsWrittenInOldFormat(cluster, m)));
        foreach (NodeId leader in cluster.Members)
        {
            cluster.TransferLeadership(leader);
            Assert.All(cluster.Members, m => Assert.True(IsWrittenInOldFormat(cluster, m)));
            AssertBonusIsRefused(cluster);
        }

        cluster.Crash(Three);
        cluster.Pass(10);
        Assert.True(IsWrittenInOldFormat(cluster, One));

        cluster.Network.Rewrite = (_, _, frame) => frame;
        cluster.Restart(Three);
        cluster.UntilAll(s => s.EffectiveVersion == 2);
        Assert.All(cluster.Members, m => Assert.False(IsWrittenInOldFormat(cluster, m)));
        cluster.AssertBalance((13 * 10) + (3 * 9));
    }

    [Theory]
    [InlineData(1U)]
    [InlineData(2U)]
    public void First_command_of_a_new_stream_must_have_the_current_format_with_two_of_three_members(uint member)
    {
        using LocalCluster cluster = Start(4, _ => new Ledger(), "wait-for-all-founders = off");
        cluster.Crash(Three);
        cluster.RunUntil(() => cluster.Leader is not null);

        Assert.False(IsWrittenInOldFormat(cluster, new NodeId(member)));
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

    private static bool IsWrittenInOldFormat(LocalCluster cluster, NodeId member)
    {
        // Not BeginPropose, which checks that the log gets the very bytes that were proposed.
        Akka.Actor.ActorSystem system = cluster.MemberOf(member).Run!.System!;
        long before = cluster.Ledger(member).Balance;
        cluster.Wait(cluster.Begin(member, "deposit", Deposit, lost => lost));
        cluster.RunUntil(() => cluster.Running.All(m => cluster.Ledger(m).Balance > before));
        LogIndex index = cluster.Status(member).LastEntry.Index;
        CommittedEntryAnswer entry = cluster.Wait(cluster.Begin(member, "read", s => s.ReadCommittedAsync(index), _ => null!));
        return Assert.IsType<CommittedEntryFound>(entry).Data.Span[0] == 1;

        Task<string> Deposit(RaftStream stream)
        {
            _ = stream.Typed<LedgerCommand, long>(system).ProposeAsync(new Deposit(10));
            return Task.FromResult("sent");
        }
    }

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
