using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>After a command has thrown, each write waits for a second commit. That must end, whatever the load.</summary>
[Trait("Tier", "Quick")]
public sealed class AnswerLimitSpec
{
    [Fact]
    public void Leader_must_stop_logging_limits_although_the_writes_never_pause()
    {
        using LocalCluster cluster = Start(1, _ => new SavedLedger());
        NodeId leader = cluster.Serving();
        cluster.Send(new Deposit(1));
        Assert.All(cluster.Members, member => cluster.DelayJournal(member, TimeSpan.FromMilliseconds(40)));
        cluster.BeginPropose(leader, new Divide(0));
        Write(500);
        LogIndex before = cluster.Status(leader).LastEntry.Index;

        Write(100);

        Assert.Equal(100, cluster.Status(leader).LastEntry.Index - before);

        void Write(int count)
        {
            for (int i = 0; i < count; i++)
            {
                cluster.BeginPropose(leader, new Deposit(1));
                cluster.Pass(0.01);
            }
        }
    }
}
