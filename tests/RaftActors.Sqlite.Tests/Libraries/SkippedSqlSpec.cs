using Akka.Configuration;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>What an operator sees of a database's write that has stopped every member.</summary>
[Trait("Tier", "Quick")]
public sealed class SkippedSqlSpec
{
    [Fact]
    public void The_preview_of_a_skip_must_show_the_SQL_with_its_values_escaped()
    {
        const string Endless = "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x FROM n) INSERT INTO t SELECT";
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new UnappliedSqlSpec.Limited(isUpdated: false),
            Seed = 1,
            Settings = ConfigurationFactory.ParseString("stop-on-exception = on"),
        });
        object create = new WriteRequest([new("CREATE TABLE t (v)", [], [])]) { ChangesSchema = true }.Encode();
        object insert = new WriteRequest([new($"{Endless} @name FROM n", ["@name"], ["o'neil\e[2J"])]).Encode();
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, create);
        LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
        cluster.BeginPropose(leader, insert);
        cluster.Advance(TimeSpan.FromSeconds(5));

        RepairAnswer preview = cluster.Wait(cluster.Begin(
            leader, "skip", stream => stream.SkipEntryAsync(entry, confirm: false), why => new RepairAnswer(RepairOutcome.Unknown, why)));

        Assert.Equal(RepairOutcome.Unconfirmed, preview.Outcome);
        Assert.Equal($@"{Endless} 'o''neil\u001B[2J' FROM n;", preview.Entry);
    }
}
