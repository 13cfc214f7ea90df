using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>The disk of a member with a state on disk fills up at every write, or fails at every sync.</summary>
public sealed class StoreFailureSpec
{
    public enum Next
    {
        Nothing,
        Stop,
        Crash,
    }

    [Theory]
    [InlineData(Operation.Lead, "write in a command")]
    [InlineData(Operation.Compact, "sync the store")]
    [InlineData(Operation.Send, "export")]
    [InlineData(Operation.Install, "import the data")]
    [InlineData(Operation.Rebuild, "import the data")]
    public void Full_disk_must_reject_no_command_and_need_no_restart(Operation operation, string expected) =>
        Assert.Contains(expected, Scene.AtEveryStep(operation, Fill));

    [Fact]
    [Trait("Tier", "Extended")]
    public void The_same_must_hold_during_a_move_to_disk() =>
        Full_disk_must_reject_no_command_and_need_no_restart(Operation.Move, "create the store");

    [Theory]
    [InlineData(Operation.Send, Next.Nothing)]
    [InlineData(Operation.Send, Next.Stop)]
    [InlineData(Operation.Send, Next.Crash)]
    [InlineData(Operation.Install, Next.Nothing)]
    [InlineData(Operation.Rebuild, Next.Nothing)]
    public void Store_must_be_replaced_after_a_failed_sync(Operation operation, Next next) =>
        Assert.NotEmpty(Scene.AtEveryStep(operation, (scene, n) => FailSync(scene, n, next)));

    [Theory]
    [InlineData(Next.Nothing)]
    [InlineData(Next.Stop)]
    [InlineData(Next.Crash)]
    public void Idle_member_must_not_forget_a_failed_sync(Next next)
    {
        using RegisterCluster registers = new(seed: 2);
        LocalCluster cluster = registers.Cluster;
        registers.Write();
        cluster.Pass(1);
        NodeId victim = cluster.Follower();
        int syncs = 0;
        registers.DiskOf(victim).FailsSync = () => syncs++ == 0;

        Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(victim));
        Continue(cluster, victim, next);

        registers.AssertExactlyOnce(victim);
        Assert.False(File.Exists(Path.Combine(registers.FolderOf(victim), "store", ListStore.Doubtful)));
    }

    private static string? Fill(Scene scene, int at)
    {
        // Once is enough for a step that only repeats an earlier one of its batch.
        (string? full, HashSet<string> seen) = (null, []);
        scene.Journal.OnChange = step => step is not ("sync the journal" or "save a snapshot block") || Count(step);
        scene.Disk.OnStep = (step, changesFiles) => _ = step != "end the sync" && (changesFiles || seen.Add(step)) && Count(step);
        scene.Play(() => full is not null);
        (scene.Journal.OnChange, scene.Disk.OnStep) = (_ => true, (_, _) => { });
        scene.Cluster.Pass(1);
        scene.Disk.IsFull = false;
        scene.Cluster.HealJournal(scene.Victim);
        return full;

        bool Count(string step)
        {
            if (at-- == 0)
            {
                (full, scene.Disk.IsFull, scene.Journal.Error) = (step, true, StoreDisk.NoSpace);
                scene.Cluster.FailJournal(scene.Victim);
            }

            return true;
        }
    }

    private static string? FailSync(Scene scene, int at, Next next)
    {
        scene.Disk.FailsSync = () => at-- == 0;
        scene.Play(() => at < 0);
        scene.Disk.FailsSync = () => false;
        if (at >= 0)
        {
            return null;
        }

        Continue(scene.Cluster, scene.Victim, next);
        scene.Cluster.Pass(1);

        // A member that fails while it starts does not try again by itself.
        scene.Cluster.Heal();
        return "sync the store";
    }

    private static void Continue(LocalCluster cluster, NodeId member, Next next)
    {
        if (next == Next.Stop)
        {
            cluster.Stop(member);
        }
        else
        {
            cluster.Pass(0.02);
        }

        if (next != Next.Nothing)
        {
            cluster.Restart(member);
        }
    }
}
