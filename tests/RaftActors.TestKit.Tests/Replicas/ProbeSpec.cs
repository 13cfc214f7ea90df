using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Looking at a stream must not stop it.</summary>
[Trait("Tier", "Quick")]
public sealed class ProbeSpec
{
    [Fact]
    public void Status_must_have_the_hash_at_the_applied_index()
    {
        using LocalCluster cluster = Start(1, _ => new Ledger());
        cluster.Send(new IdempotentCommand("k", new Deposit(100)));
        cluster.Send(new Deposit(1));

        Assert.Equal(101UL, cluster.Status(cluster.Serving()).StateHash);
    }

    [Fact]
    public void Hash_that_throws_must_stop_nobody()
    {
        using LocalCluster cluster = Start(2, _ => new Overflowing());
        cluster.Send(new Deposit(100));

        cluster.Pass(35);

        Assert.All(cluster.Members, m => Assert.Equal(StreamHealth.Healthy, cluster.Status(m).Health));
        Assert.Equal(3, cluster.Trace.Lines.Count(line => line.Contains("cannot be hashed", StringComparison.Ordinal)));
        Assert.Contains("overflow", Assert.Throws<LocalClusterException>(() => cluster.AssertAllAppliedEqual()).Message);
        Assert.Equal(101, cluster.Send(new Deposit(1)));
    }

    private sealed class Overflowing : Ledger
    {
        public override ulong StateHash() => (ulong)new[] { Balance, long.MaxValue }.Sum();
    }
}
