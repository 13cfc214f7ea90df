using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>A state on disk in a <see cref="LocalCluster"/>.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreClusterSpec
{
    [Fact]
    public void Run_must_be_repeatable_although_the_engine_has_threads()
    {
        Assert.Equal(Run(), Run());

        static ulong Run()
        {
            using RegisterCluster registers = new(seed: 3, hasThreads: true);
            LocalCluster cluster = registers.Cluster;
            NodeId behind = cluster.Follower();
            cluster.Crash(behind);
            Directory.Delete(Path.Combine(registers.FolderOf(behind), "store"), recursive: true);
            registers.Write();
            registers.Compact(cluster.Running);
            cluster.Restart(behind);
            registers.AssertExactlyOnce(behind);
            Assert.Equal(1, registers.DiskOf(behind).Imports);
            Assert.Equal(0, cluster.ForeignWork);
            return cluster.Trace.Hash;
        }
    }

    [Fact]
    public void Store_must_survive_a_restart_and_go_with_the_disk_and_the_cluster()
    {
        using RegisterCluster registers = new(seed: 4);
        LocalCluster cluster = registers.Cluster;
        registers.Write();
        registers.Compact(cluster.Members);
        cluster.Members.ToList().ForEach(cluster.Restart);
        registers.AssertExactlyOnce(One);
        Assert.All(cluster.Members, member => Assert.Equal(0, registers.DiskOf(member).Imports));

        cluster.RemoveMember(Two);
        cluster.Wipe(Two);
        Assert.False(Directory.Exists(cluster.StateDirectoryOf(Two)));
        cluster.Restart(Two);
        cluster.AddMember(Two);
        registers.AssertExactlyOnce(Two);

        cluster.Dispose();
        Assert.False(Directory.Exists(Path.GetDirectoryName(cluster.StateDirectoryOf(One))));
    }

    [Fact]
    public void Copy_of_a_disk_must_include_the_store()
    {
        using RegisterCluster registers = new(seed: 5, members: 1);
        LocalCluster cluster = registers.Cluster;
        cluster.Propose(One, new Enter(1));
        registers.Compact(One);
        DiskCopy copy = cluster.CopyDisk(One);
        cluster.Propose(One, new Enter(2));

        cluster.PutBackDisk(copy);
        cluster.Restart(One);

        cluster.RunUntil(() => cluster.Trace.Tail(1).Contains(nameof(StreamStarted), StringComparison.Ordinal));
        Assert.Equal([Register.Schema, 1], registers.NumbersOf(One));
    }

    [Fact]
    public void Stores_that_differ_must_be_found_without_a_state_hash()
    {
        using LocalCluster cluster = Start(6, _ => new Register(new StoreDisk(), RegisterFlaw.Random), "state-check-interval = 0");
        cluster.Propose(cluster.Serving(), new Enter(1));
        Assert.StartsWith("states differ", Assert.Throws<LocalClusterException>(() => cluster.AssertAllAppliedEqual()).Message);
    }

    [Fact]
    public void Member_that_keeps_only_the_log_must_catch_up_and_restart()
    {
        using RegisterCluster registers = new(seed: 7);
        LocalCluster cluster = registers.Cluster;
        NodeId member = cluster.Follower();
        cluster.ChangeMember(member, MemberKind.LogOnly);
        cluster.Crash(member);
        registers.Write();
        registers.Compact(cluster.Running);
        for (int start = 0; start < 2; start++)
        {
            cluster.Restart(member);
            registers.Write();
            cluster.Pass(3);
            cluster.AssertAllAppliedEqual();
            Assert.Equal(StreamHealth.Healthy, cluster.Status(member).Health);
        }
    }
}
