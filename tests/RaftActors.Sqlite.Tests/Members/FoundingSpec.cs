using Dapper;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A new stream has a leader before it has a schema.</summary>
[Trait("Tier", "Quick")]
public sealed class FoundingSpec
{
    [Fact]
    public void First_query_must_wait_for_the_schema()
    {
        using LocalCluster cluster =
            new(new LocalClusterOptions { TypedStateMachine = _ => new Ledger(), Seed = 1, Settings = "wait-for-all-founders = off" });

        // The leader gives an absent founder some time to report its version.
        cluster.Crash(new NodeId(3));
        NodeId leader = cluster.WaitForLeader();
        Assert.Equal(0, cluster.Status(leader).EffectiveVersion);
        Assert.Equal(0, cluster.Query(leader, new Total()));
    }

    [Fact]
    public void First_leader_must_start_when_it_can_read_the_schema()
    {
        using LocalCluster cluster = new(3, () => new Jobs(), seed: 1);
        NodeId leader = cluster.WaitForLeader();
        Assert.Equal([1], cluster.Propose(leader, new Starts()));
    }

    internal sealed record Starts : ICommand<long[]>;

    internal sealed class Jobs : SqliteStateMachine, IStateMachine<Starts>, IApply<Starts, long[]>
    {
        private readonly List<long> _pendingAtStart = [];

        public override void OnVersionRaised(int previous, int current) =>
            Connection.Execute("CREATE TABLE jobs (name); INSERT INTO jobs VALUES ('first')");

        public void OnLeaderStart(Term term) => _pendingAtStart.Add(Connection.ExecuteScalar<long>("SELECT count(*) FROM jobs"));

        public long[] Apply(Starts command) => [.. _pendingAtStart];
    }
}
