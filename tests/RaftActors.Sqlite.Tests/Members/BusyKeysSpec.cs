using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>Idempotency keys that come so fast that their names are written later than their commands. In virtual time.</summary>
public sealed class BusyKeysSpec
{
    private const int Keys = 900;

    [Theory]
    [InlineData("kill")]
    [InlineData("stop")]
    [InlineData("copy")]
    public void Every_key_must_hold_on_every_member_afterwards(string fault)
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new Ledger(),
            Seed = 1,
            Settings = "state-check-interval = 1s, snapshot-every-entries = 100, snapshot-reserved-entries = 0",
        });
        NodeId leader = cluster.WaitForLeader(), victim = cluster.Members.First(member => member != leader);
        cluster.Propose(leader, new Book("a", 1));
        SendAll();

        if (fault == "copy")
        {
            cluster.AddMember(cluster.StartNode(), MemberKind.Voter);
        }
        else
        {
            (fault == "kill" ? member => cluster.Crash(member) : (Action<NodeId>)cluster.Stop)(victim);
            cluster.Restart(victim);
        }

        cluster.Advance(TimeSpan.FromSeconds(3));
        SendAll();

        cluster.Advance(TimeSpan.FromSeconds(5));
        Assert.All(cluster.Running, member => Assert.Equal(1 + Keys, cluster.Query(member, new Total())));
        Assert.All(cluster.Running, member => Assert.Equal(StreamHealth.Healthy, cluster.Status(member).Health));

        void SendAll()
        {
            foreach (int[] keys in Enumerable.Range(0, Keys).Chunk(30))
            {
                Array.ForEach(keys, key => cluster.BeginPropose(leader, new IdempotentCommand($"key {key}", new Book("a", 1))));
                cluster.Advance(TimeSpan.FromMilliseconds(50));
            }

            cluster.Advance(TimeSpan.FromSeconds(0.5));
        }
    }
}
