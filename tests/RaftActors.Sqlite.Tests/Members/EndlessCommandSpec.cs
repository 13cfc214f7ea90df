using Dapper;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>Endless SQL ends like a handler that throws.</summary>
[Trait("Tier", "Quick")]
public sealed class EndlessCommandSpec
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Command_and_timer_must_fail_alone(bool catches)
    {
        using LocalCluster cluster = new(3, () => new Numbers(catches), seed: 1);
        NodeId leader = cluster.WaitForLeader();
        Assert.Contains("MaxCommandSteps", Assert.Throws<ProposalFailedException>(() => cluster.Propose(leader, new Fill(-1))).Message);

        // The three timers are due together, so they share a batch.
        cluster.Propose(leader, new Fill(1, Later: [10, -1, 100]));
        cluster.Advance(TimeSpan.FromSeconds(3));
        Assert.All(cluster.Members, member => Assert.Equal(111, cluster.Query(member, new Count())));
    }

    /// <summary>A negative number of rows is no limit.</summary>
    internal sealed record Fill(int Rows, int[]? Later = null) : ICommand<int>;

    internal sealed record Count : IQuery<long>;

    internal sealed class Numbers(bool catches) : SqliteStateMachine, IStateMachine<Fill>, ITimedApply<Fill, int>, IAnswer<Count, long>
    {
        protected override long MaxCommandSteps => 100_000;

        public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE t (v)");

        public int Apply(Fill command, IApplyContext context)
        {
            foreach ((int index, int rows) in (command.Later ?? []).Index())
            {
                context.Schedule($"{index}", new Fill(rows), TimeSpan.FromSeconds(1));
            }

            try
            {
                return Connection.Execute(
                    "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x FROM n LIMIT @Rows) INSERT INTO t SELECT random() FROM n",
                    command);
            }
            catch (Exception) when (catches)
            {
                return 0;
            }
        }

        public long Answer(Count query) => Connection.ExecuteScalar<long>("SELECT count(*) FROM t");
    }
}
