using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A reader has moved since the leader's snapshot, so a member that receives it knows an earlier position at first.</summary>
[Trait("Tier", "Quick")]
public sealed class MovingReaderSpec
{
    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Member_that_catches_up_must_keep_what_the_reader_holds(bool takesSnapshot, bool isAfterSnapshot)
    {
        using LocalCluster cluster = Open(1, NoReserve);
        (NodeId member, _, LogIndex current, MessageDrop drop) = await SendSnapshotAsync(cluster, isAfterSnapshot);
        if (takesSnapshot)
        {
            Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member));
        }

        drop.Dispose();
        cluster.AssertAllAppliedEqual();

        Assert.Equal(await NextAsync(cluster, cluster.Serving(), current), await NextAsync(cluster, member, current));
    }

    [Fact]
    public async Task Survivor_of_a_forced_recovery_must_have_the_commands_after_the_position_that_it_knows()
    {
        using LocalCluster cluster = Open(2, NoReserve);
        (NodeId member, LogIndex earlier, _, _) = await SendSnapshotAsync(cluster, isAfterSnapshot: false);
        cluster.Running.Except([member]).ToList().ForEach(other => cluster.Crash(other));
        cluster.Pass(10);

        Assert.IsType<RecoveryForcedHere>(await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(member).Stream.ForceRecoveryAsync([member])));
        cluster.Serving();

        Assert.Equal("first", await NextAsync(cluster, member, earlier));
    }

    /// <summary>The member gets the snapshot and a part of the log after it, but not yet the entry that moves the reader.</summary>
    private static async Task<(NodeId Member, LogIndex Earlier, LogIndex Current, MessageDrop Drop)> SendSnapshotAsync(
        LocalCluster cluster, bool isAfterSnapshot)
    {
        (NodeId leader, NodeId member) = (cluster.Serving(), cluster.Follower());
        cluster.Crash(member);
        cluster.Pass(10);
        LogIndex earlier = Write("missed");
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(leader).HoldLogAsync("outbox", earlier));
        LogIndex beforeSnapshot = Write("first");
        LogIndex snapshot = Write("second");
        cluster.SnapshotAll();
        LogIndex afterSnapshot = Write("third");
        for (int i = 0; i < 30; i++)
        {
            cluster.Do(new Forget($"{i}{new string('k', 200_000)}"));
        }

        LogIndex end = Write("last"), current = isAfterSnapshot ? afterSnapshot : beforeSnapshot;
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(leader).HoldLogAsync("outbox", current));
        MessageDrop drop = cluster.Drop<AppendEntries>(to: member, when: append => append.Batches.Any(batch => batch.LastIndex > end));
        cluster.Restart(member);
        Assert.Equal(snapshot, cluster.UntilAny(s => s.Node == member && s.AppliedIndex > afterSnapshot).SnapshotIndex);
        return (member, earlier, current, drop);

        LogIndex Write(string text)
        {
            cluster.Do(new Write(text));
            return cluster.Status(leader).AppliedIndex;
        }
    }

    private static async Task<string> NextAsync(LocalCluster cluster, NodeId member, LogIndex after)
    {
        AppliedCommand<IDiaryCommand> next =
            await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(member).SubscribeAsync(after).FirstAsync().AsTask());
        return next.Command is Write write ? write.Text : $"{next.Index}";
    }
}
