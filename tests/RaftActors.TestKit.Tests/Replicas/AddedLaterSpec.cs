using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A command whose new members are declared is accepted during a deployment, and applied without them everywhere.</summary>
[Trait("Tier", "Quick")]
public sealed class AddedLaterSpec
{
    private readonly HashSet<NodeId> _deployed = [];

    private static New.Sell Filled => new([new("nails", Note: new("rusty"))], By: "ann") { Channel = New.Channel.Web };

    [Fact]
    public void All_commands_must_be_accepted_while_a_node_is_down_and_keep_their_new_members_after_the_finalization()
    {
        using LocalCluster cluster = Deployment(1);
        cluster.Crash(Three);
        cluster.Serving();

        for (int i = 0; i < 30; i++)
        {
            Assert.Equal("nails//nobody/Shop", cluster.Propose<string>(i % 2 == 0 ? One : Two, Filled));
        }

        Assert.Contains("commands are applied without Sell.By, Sell.Channel, Line.Note", string.Join('\n', cluster.Trace.Lines));
        cluster.SnapshotAll();
        _deployed.Add(Three);
        cluster.Restart(Three);
        cluster.Pass(10);
        Assert.Equal("nails/rusty/ann/Web", cluster.Propose<string>(Three, Filled));
        cluster.Redeploy(One);
        cluster.AssertAllAppliedEqual();
        cluster.AssertNoAcknowledgedWriteLost();
    }

    [Fact]
    public void Each_node_of_the_new_build_must_warn_once_although_it_gets_no_command()
    {
        using LocalCluster cluster = Deployment(1);

        Assert.Equal(2, cluster.Trace.Lines.Count(line => line.Contains("commands are applied without", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(1U)]
    [InlineData(3U)]
    public void Commands_and_timers_must_be_the_same_for_both_builds_and_survive_a_rollback(uint leader)
    {
        using LocalCluster cluster = Deployment(leader);
        cluster.TransferLeadership(new NodeId(leader));

        cluster.Propose<string>(One, Filled);
        cluster.Propose<string>(Two, new New.SellLater());
        cluster.SnapshotAll();
        cluster.Pass(10);

        Assert.All(_deployed, m => Assert.Equal(["nails//nobody/Shop", "late//nobody/Shop"], cluster.TypedStateMachine<New.Till>(m).Sales));
        cluster.AssertAllAppliedEqual();
        _deployed.Clear();
        cluster.Redeploy(One, Two);
        Assert.All(cluster.Members, m => Assert.Equal(2, cluster.TypedStateMachine<Old.Till>(m).Save()));
    }

    [Fact]
    public void Timer_that_a_skip_of_all_failing_entries_fires_must_be_the_same_for_both_builds()
    {
        using LocalCluster cluster = Deployment(6, StopOnException, discountOfTimer: 5);
        cluster.TransferLeadership(One);
        cluster.Propose<string>(One, new New.SellLater());
        LogIndex entry = cluster.Status(One).LastEntry.Index.Next;
        cluster.BeginPropose(One, new New.Sell([]));
        cluster.UntilAll(status => status.Health == StreamHealth.Failed);
        cluster.Pass(10);
        Assert.Contains(cluster.UntilAny(status => status.Role == Role.Leader).Node, _deployed);

        RepairAnswer shown = SkipAll(cluster, entry, string.Empty);
        Assert.Equal(RepairOutcome.Done, SkipAll(cluster, entry, shown.Confirmation!).Outcome);

        cluster.Pass(10);
        Assert.All(cluster.Members, member => Assert.True(cluster.Status(member).IsReady, cluster.Status(member).HealthReason));
        Assert.All(_deployed, member => Assert.Equal(["late//nobody/Shop"], cluster.TypedStateMachine<New.Till>(member).Sales));
    }

    [Fact]
    public void Repetition_after_the_finalization_must_get_the_first_result_and_other_commands_must_not()
    {
        using LocalCluster cluster = Deployment(4);
        cluster.TransferLeadership(One);
        string first = cluster.Propose<string>(One, new IdempotentCommand("early", Filled));
        _deployed.Add(Three);
        cluster.Redeploy(Three);
        cluster.Pass(10);
        cluster.Propose<string>(One, new IdempotentCommand("late", Filled));

        Assert.Equal(first, cluster.Propose<string>(Two, new IdempotentCommand("early", Filled)));
        Assert.All(
            [new IdempotentCommand("early", Filled with { Lines = [] }), new IdempotentCommand("late", Filled with { By = "bob" })],
            other => Assert.Contains("another command", Assert.Throws<ProposalFailedException>(() => cluster.Propose(Two, other)).Message));
        Assert.Equal(2, cluster.TypedStateMachine<New.Till>(Two).Save());
    }

    [Fact]
    public void Member_that_is_not_declared_must_still_be_refused()
    {
        using LocalCluster cluster = Deployment(5);

        ProposalRefused refused = Assert.IsType<ProposalRefused>(cluster.Wait(cluster.BeginPropose(One, Filled with { Discount = 5 })));

        Assert.Contains("does not have Sell.Discount,", refused.Reason);
    }

    private LocalCluster Deployment(ulong seed, string settings = "", int discountOfTimer = 0)
    {
        LocalCluster cluster = Start(
            seed, id => _deployed.Contains(id) ? new New.Till { DiscountOfTimer = discountOfTimer } : new Old.Till(), settings);
        cluster.Serving();
        _deployed.UnionWith([One, Two]);
        cluster.Redeploy(One, Two);
        return cluster;
    }

    private static class Old
    {
        public interface ISale;

        public sealed record Line(string Item);

        public sealed record Sell(List<Line> Lines) : ISale;

        public sealed record SellLater : ISale;

        public sealed class Till : ITimedStateMachine<ISale, string>, ISnapshotOf<int>
        {
            private int _count;

            public string Apply(ISale command, IApplyContext context)
            {
                if (command is SellLater)
                {
                    context.Schedule("late", new Sell([new("late")]), TimeSpan.FromSeconds(5));
                }

                if (command is Sell { Lines: [] })
                {
                    throw new ArgumentOutOfRangeException(nameof(command), "A sale needs a line.");
                }

                _count += command is Sell ? 1 : 0;
                return "old";
            }

            public int Save() => _count;

            public void Load(int state) => _count = state;
        }
    }

    private static class New
    {
        public enum Channel { Shop, Web }

        public interface ISale;

        public sealed record Remark(string Text);

        public sealed record Line(string Item, [property: AddedLater] Remark? Note = null);

        public sealed record Sell(List<Line> Lines, [AddedLater] string By = "nobody", int Discount = 0) : ISale
        {
            [AddedLater]
            public Channel Channel { get; init; }
        }

        public sealed record SellLater : ISale;

        public sealed class Till : ITimedStateMachine<ISale, string>, ISnapshotOf<int>
        {
            private int _count;

            /// <summary>Those that this instance has applied.</summary>
            public List<string> Sales { get; } = [];

            public int DiscountOfTimer { get; init; }

            public string Apply(ISale command, IApplyContext context)
            {
                if (command is not Sell sell)
                {
                    context.Schedule("late", new Sell([new("late")], By: "timer", DiscountOfTimer), TimeSpan.FromSeconds(5));
                    return "later";
                }

                _count++;
                Sales.Add($"{sell.Lines[0].Item}/{sell.Lines[0].Note?.Text}/{sell.By}/{sell.Channel}");
                return Sales[^1];
            }

            public int Save() => _count;

            public void Load(int state) => _count = state;
        }
    }
}
