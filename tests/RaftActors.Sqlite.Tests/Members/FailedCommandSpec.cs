using Akka.Configuration;
using Dapper;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A command that throws is rolled back, and the rest of its transaction is kept. In virtual time.</summary>
public sealed class FailedCommandSpec
{
    private const string Unknown = "SELECT amount FROM sales WHERE id = -1";
    private const string Endless =
        "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n) INSERT INTO sales (amount) SELECT x FROM n";

    private readonly HashSet<NodeId> _fixed = [];
    private readonly HashSet<NodeId> _generous = [];

    [Theory]
    [InlineData(Unknown, "no elements")]
    [InlineData(Endless, "MaxCommandSteps")]
    [InlineData("SELECT misspelled", "no such column")]
    public void It_must_leave_no_row_event_or_timer_also_with_a_member_down(string sql, string reason)
    {
        using LocalCluster cluster = Start();
        NodeId leader = cluster.WaitForLeader();
        cluster.Crash(cluster.Members.First(member => member != leader));
        IdempotentCommand bad = new("key", new Sell(1000, sql, Later: new Sell(2000)));

        cluster.BeginPropose(leader, new IdempotentCommand("before", new Sell(1, Later: new Sell(4000, sql))));
        cluster.BeginPropose(leader, bad);
        cluster.BeginPropose(leader, new Sell(10, Later: new Sell(100)));

        AssertOutcome(111);
        Assert.Contains("are kept: '4000'", cluster.Status(leader).HealthReason);
        Assert.Equal([new Sold(1), new Sold(10), new Sold(100)], cluster.Events(leader));
        _fixed.UnionWith(cluster.Members);
        cluster.Running.ToList().ForEach(member => cluster.Crash(member));
        cluster.Members.ToList().ForEach(cluster.Restart);

        // The timer that threw was kept, and fires with the fix. The command that threw stays undone, and so does its timer.
        AssertOutcome(4111);

        void AssertOutcome(long total)
        {
            AssertTotal(cluster, total);
            Assert.Contains(reason, Assert.Throws<ProposalFailedException>(() => cluster.Propose(leader, bad)).Message);
        }
    }

    [Fact]
    public void Follower_that_is_killed_at_any_moment_must_recover_by_itself()
    {
        using LocalCluster cluster = Start("snapshot-every-entries = 9, snapshot-reserved-entries = 1");
        NodeId leader = cluster.WaitForLeader(), victim = cluster.Members.First(member => member != leader);
        for (int moment = 0; moment < 10; moment++)
        {
            Array.ForEach<Sell>([new(1), new(1000, Unknown), new(1), new(1000, Unknown)], sale => cluster.BeginPropose(leader, sale));
            cluster.Advance(TimeSpan.FromMilliseconds(2 * moment));
            cluster.Crash(victim, loseUnconfirmed: true);
            cluster.Restart(victim);
            cluster.Advance(TimeSpan.FromSeconds(1));
        }

        AssertTotal(cluster, 20);
    }

    [Fact]
    public void Learner_with_a_fixed_build_must_fetch_the_state_if_it_has_stored_the_command_and_pause_before_the_next_copy()
    {
        using LocalCluster cluster = Start();
        _fixed.Add(new NodeId(4));
        cluster.AddMember(cluster.StartNode(), MemberKind.Learner);
        cluster.Advance(TimeSpan.FromSeconds(3));

        foreach (StreamHealth expected in (StreamHealth[])[StreamHealth.Healthy, StreamHealth.Diverged])
        {
            Assert.Throws<ProposalFailedException>(() => cluster.Propose(cluster.WaitForLeader(), new Sell(1000, Unknown)));

            cluster.Advance(TimeSpan.FromSeconds(3));
            Assert.Equal(expected, cluster.Status(new NodeId(4)).Health);
            Assert.Equal(0, cluster.Query(cluster.WaitForLeader(), new Total()));
        }

        cluster.Advance(TimeSpan.FromSeconds(10));
        AssertTotal(cluster, 0);
    }

    [Fact]
    public void Member_that_had_diverged_before_must_keep_its_state_if_it_has_stored_the_command()
    {
        using LocalCluster cluster = Start();
        NodeId leader = cluster.WaitForLeader(), odd = cluster.Members.First(member => member != leader);
        _fixed.Add(odd);
        _generous.Add(odd);
        cluster.Crash(odd);
        cluster.Restart(odd);
        cluster.Propose(leader, new Sell(1));
        cluster.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(StreamHealth.Diverged, cluster.Status(odd).Health);
        cluster.Crash(odd);
        cluster.Restart(odd);
        cluster.Advance(TimeSpan.FromSeconds(0.3));

        Assert.Throws<ProposalFailedException>(() => cluster.Propose(leader, new Sell(1000, Unknown)));

        cluster.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(StreamHealth.Diverged, cluster.Status(odd).Health);
        Assert.Contains("which the others skip", cluster.Status(odd).HealthReason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Unheard_voter_with_a_fixed_build_must_recover_by_itself_if_it_has_stored_the_command(bool isKilled)
    {
        using LocalCluster cluster = Start();
        NodeId leader = cluster.WaitForLeader(), unheard = cluster.Members.First(member => member != leader);
        _fixed.Add(unheard);
        cluster.Crash(unheard);
        cluster.Restart(unheard);
        cluster.Propose(leader, new Sell(1));
        AssertTotal(cluster, 1);

        cluster.CutOneWay(unheard, leader);
        Assert.Throws<ProposalFailedException>(() => cluster.Propose(leader, new Sell(1000, Unknown)));
        Assert.Equal(StreamHealth.Diverged, cluster.Status(unheard).Health);
        cluster.Advance(TimeSpan.FromSeconds(1));
        if (isKilled)
        {
            cluster.Crash(unheard, loseUnconfirmed: true);
            cluster.Restart(unheard);
        }

        cluster.HealNetwork();

        AssertTotal(cluster, 1);
        Assert.Equal(StreamHealth.Healthy, cluster.Status(unheard).Health);
    }

    [Theory]
    [InlineData(1, StreamHealth.Failed)]
    [InlineData(30, StreamHealth.CatchingUp)]
    public void Operator_must_be_able_to_skip_it_when_a_member_returns_that_has_missed_entries(int missed, StreamHealth returned)
    {
        using LocalCluster cluster = Start("stop-on-exception = on, snapshot-every-entries = 9, snapshot-reserved-entries = 5");
        NodeId leader = cluster.WaitForLeader(), away = cluster.Members.First(member => member != leader);
        SellOnes(20);
        cluster.Crash(away);
        SellOnes(missed);
        LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
        cluster.BeginPropose(leader, new Sell(1000, Unknown));
        Assert.Equal(RepairOutcome.Refused, Skip().Outcome);

        cluster.Restart(away);
        cluster.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(returned, cluster.Status(away).Health);
        Assert.Equal(RepairOutcome.Done, Skip().Outcome);
        AssertTotal(cluster, 20 + missed);

        void SellOnes(int count)
        {
            for (int i = 0; i < count; i++)
            {
                cluster.Propose(leader, new Sell(1));
            }

            cluster.Advance(TimeSpan.FromSeconds(3));
        }

        RepairAnswer Skip()
        {
            cluster.Advance(TimeSpan.FromSeconds(5));
            NodeId asked = cluster.Running.First(member => cluster.Status(member).Role == Role.Leader);
            return cluster.Wait(cluster.Begin(
                asked, "skip", stream => stream.SkipEntryAsync(entry, confirm: true), why => new RepairAnswer(RepairOutcome.Unknown, why)));
        }
    }

    private static void AssertTotal(LocalCluster cluster, long expected)
    {
        cluster.Advance(TimeSpan.FromSeconds(6));
        Assert.All(cluster.Running, member => Assert.Equal(expected, cluster.Query(member, new Total())));
        cluster.AssertAllAppliedEqual();
    }

    private LocalCluster Start(string settings = "")
    {
        LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = id => new Sales(_fixed.Contains(id), _generous.Contains(id) ? 1 : 0),
            Seed = 1,
            Settings = ConfigurationFactory.ParseString($"state-check-interval = 1s\n{settings}"),
        });
        AssertTotal(cluster, 0);
        return cluster;
    }

    private sealed record Sell(long Amount, string Lookup = "SELECT 1", Sell? Later = null) : ICommand<long>;

    private sealed record Sold(long Amount) : IRaftEvent;

    private sealed class Sales(bool isFixed, long bonus)
        : SqliteStateMachine, IStateMachine<Sell>, ITimedApply<Sell, long>, IAnswer<Total, long>
    {
        protected override long MaxCommandSteps => 100_000;

        public override void OnVersionRaised(int previous, int current) =>
            Connection.Execute("CREATE TABLE sales (id INTEGER PRIMARY KEY, amount INTEGER NOT NULL)");

        public long Apply(Sell command, IApplyContext context)
        {
            Connection.Execute("INSERT INTO sales (amount) VALUES (@Amount)", new { Amount = command.Amount + bonus });
            context.Emit(new Sold(command.Amount));
            if (command.Later is { } later)
            {
                context.Schedule($"{later.Amount}", later, TimeSpan.FromSeconds(1));
            }

            return isFixed ? 0 : Connection.QuerySingle<long>(command.Lookup);
        }

        public long Answer(Total query) => Connection.ExecuteScalar<long>("SELECT total(amount) FROM sales");
    }
}
