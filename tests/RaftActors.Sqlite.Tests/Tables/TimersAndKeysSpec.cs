using Akka.Configuration;
using RaftActors.Sqlite.Tests.Members;
using RaftActors.TestKit;
using static RaftActors.Sqlite.Tests.Tables.Shops;

namespace RaftActors.Sqlite.Tests.Tables;

/// <summary>Timers and idempotency keys in the store of a state on disk, in virtual time.</summary>
[Trait("Tier", "Quick")]
public sealed class TimersAndKeysSpec
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Three = new(3);

    private bool _isDeployed;

    [Fact]
    public void Timers_and_keys_must_survive_a_received_copy_and_a_restart_of_all()
    {
        using LocalCluster cluster = Start(_ => new Ledger(), "snapshot-reserved-entries = 1, idempotency-key-retention = 2m");
        cluster.Crash(Three);
        long id = cluster.Propose<long>(Serving(cluster), new IdempotentCommand("k", new Book("a", 1)));
        cluster.Propose(Serving(cluster), new BookLater("soon", 10, TimeSpan.FromSeconds(60)));
        cluster.Propose(Serving(cluster), new BookLater("replaced", 7777, TimeSpan.FromSeconds(60)));
        cluster.Propose(Serving(cluster), new BookLater("replaced", 100, TimeSpan.FromSeconds(100)));
        cluster.Advance(TimeSpan.FromSeconds(10));
        Assert.All(cluster.Running, member => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member)));

        cluster.Restart(Three);
        cluster.AssertAllAppliedEqual();
        Assert.True(cluster.Status(Three).SnapshotIndex > LogIndex.Zero);
        RestartAll(cluster);
        cluster.TransferLeadership(Three);

        Assert.Equal(id, cluster.Propose<long>(Three, new IdempotentCommand("k", new Book("a", 1))));
        Assert.Equal(1, cluster.Query(Three, new Total()));
        cluster.Advance(TimeSpan.FromSeconds(120));
        Assert.Equal(111, cluster.Query(Three, new Total()));
        Assert.NotEqual(id, cluster.Propose<long>(Three, new IdempotentCommand("k", new Book("a", 1))));
        cluster.AssertAllAppliedEqual();
    }

    [Fact]
    public void Limits_that_are_set_must_hold_on_disk_and_name_the_way_out()
    {
        using LocalCluster cluster = Start(_ => new Ledger(), "max-idempotency-bytes = 10B, max-timer-bytes = 10B", members: 1);
        cluster.Propose<bool>(One, new IdempotentCommand("k", new BookLater("a", 1, TimeSpan.FromDays(1))));
        RestartAll(cluster);

        IdempotentCommand another = new("l", new Book("a", 1));
        Exception keys = Assert.Throws<ProposalFailedException>(() => cluster.Propose<long>(One, another));
        Exception timers = Assert.Throws<CommandRejectedException>(() => cluster.Propose(One, new BookLater("b", 1, TimeSpan.Zero)));
        Assert.Matches("max-idempotency-bytes.*raise the limit", keys.Message);
        Assert.Matches("max-timer-bytes.*raise the limit", timers.Message);
        Assert.True(cluster.Propose(One, new BookLater("a", 2, TimeSpan.FromDays(1))));
    }

    [Fact]
    public void Previous_build_must_use_what_the_new_one_has_stored_and_lose_nothing_for_the_next_deployment()
    {
        using LocalCluster cluster = Start(_ => _isDeployed ? new New.Shop() : new Old.Shop(), "");
        cluster.Propose(One, new Old.Pay(5));

        // Nothing is finalized while a node is down.
        cluster.Crash(Three);
        Deploy(cluster, isNew: true);
        Assert.Equal(new New.Slip(12), cluster.Propose<New.Slip>(One, new IdempotentCommand("k", new New.Charge(7))));
        cluster.Propose(One, new New.PayLater("refund", 2, Seconds: 30));
        cluster.Propose(One, new New.PayLater("renamed", 100, Seconds: 31));
        cluster.Propose(One, new New.PayLater("tip", 1000, Seconds: 32));
        cluster.Propose(One, new New.PayLater("tip later", 10_000, Seconds: 120));
        cluster.AssertAllAppliedEqual();
        Assert.All(cluster.Running, member => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member)));

        Deploy(cluster, isNew: false);
        Assert.Equal(new Old.Receipt(12), cluster.Propose<Old.Receipt>(One, new IdempotentCommand("k", new Old.Pay(7))));
        cluster.Advance(TimeSpan.FromSeconds(40));
        Assert.Equal(1112, cluster.Query(One, new Balance()));

        Deploy(cluster, isNew: true);
        cluster.Restart(Three);
        cluster.Advance(TimeSpan.FromSeconds(120));
        Assert.Equal(1112 - 2 + 10_001, cluster.Query(One, new Balance()));
    }

    private static LocalCluster Start(Func<NodeId, object> machine, string settings, int members = 3)
    {
        LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = machine,
            Seed = 1,
            Members = members,
            Settings = ConfigurationFactory.ParseString(settings),
        });
        Serving(cluster);
        return cluster;
    }

    private static NodeId Serving(LocalCluster cluster)
    {
        for (int i = 0; i < 600 && !cluster.Status(cluster.WaitForLeader()).IsReady; i++)
        {
            cluster.Advance(TimeSpan.FromMilliseconds(100));
        }

        return cluster.WaitForLeader();
    }

    private static void RestartAll(LocalCluster cluster)
    {
        NodeId[] members = [.. cluster.Running];
        Array.ForEach(members, member => cluster.Crash(member));
        Array.ForEach(members, cluster.Restart);
        Serving(cluster);
    }

    private void Deploy(LocalCluster cluster, bool isNew)
    {
        _isDeployed = isNew;
        RestartAll(cluster);
        cluster.AssertAllAppliedEqual();
    }
}
