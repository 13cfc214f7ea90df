using Akka.Actor;
using RaftActors.Internal.Network.Frames;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>Snapshots through the public API: taken, restarted from, sent to members that lag behind.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotSpec
{
    private const string NoReserve = "snapshot-reserved-entries = 0";

    [Fact]
    public void Restart_must_load_the_snapshot_and_apply_what_came_after_it()
    {
        using VirtualCluster cluster = new(NoReserve, members: 1);
        VirtualNode node = cluster.Nodes.Single();
        WriteMany(cluster, node, 0, 60);
        SnapshotCompleted snapshot = Assert.IsType<SnapshotCompleted>(cluster.Wait(node.Stream.TakeSnapshotAsync()));
        Assert.Equal(snapshot, cluster.Wait(node.Stream.TakeSnapshotAsync()));
        WriteMany(cluster, node, 60, 20);
        StreamStatus before = node.Status();
        Assert.Equal(snapshot.Index, before.SnapshotIndex);
        CommittedEntryUnavailable gone = Assert.IsType<CommittedEntryUnavailable>(
            cluster.Wait(node.Stream.ReadCommittedAsync(new LogIndex(5))));
        Assert.Contains("compacted", gone.Reason, StringComparison.Ordinal);

        VirtualNode again = cluster.Restart(node.Id);
        again.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
        StreamStatus after = again.Status();
        Assert.Equal(before.StateHash, after.StateHash);
        Assert.Equal(before.SnapshotIndex, after.SnapshotIndex);
        Assert.Equal(80, again.Machine.Applied.Count);
        Assert.Contains("load", again.Machine.Calls);
        again.Write("goes on");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("second")]
    public void Request_must_wait_for_entries_that_are_being_applied_instead_of_naming_an_older_snapshot(string? failOn)
    {
        using VirtualCluster cluster = new(NoReserve, members: 1);
        VirtualNode node = cluster.Nodes.Single();
        WriteMany(cluster, node, 0, 1);
        SnapshotCompleted older = Assert.IsType<SnapshotCompleted>(cluster.Wait(node.Stream.TakeSnapshotAsync()));
        node.Machine.FailOn = failOn;
        node.BlockStateMachine();
        _ = node.BeginPropose("second");
        node.Until(s => s.CommitIndex > older.Index);

        Task<SnapshotAnswer> request = node.Stream.TakeSnapshotAsync();
        node.Status();
        node.UnblockStateMachine();

        Assert.Equal(failOn is null ? older.Index.Next : (LogIndex?)null, (cluster.Wait(request) as SnapshotCompleted)?.Index);
    }

    [Fact]
    public void Snapshots_must_be_taken_by_themselves_and_restarts_must_stay_possible()
    {
        using VirtualCluster cluster = new($"{NoReserve}, snapshot-every-entries = 10", members: 1);
        for (int run = 0; run < 4; run++)
        {
            VirtualNode node = cluster.Restart(new NodeId(1));
            node.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
            Assert.Equal(run * 37, node.Machine.Applied.Count);
            WriteMany(cluster, node, run * 37, 37);
            node.Until(s => s.AppliedIndex - s.SnapshotIndex < 10);
        }
    }

    [Fact]
    public void Snapshot_must_come_earlier_by_as_much_as_the_spread_allows()
    {
        // The seed draws something above 0; without a spread there would be no snapshot before entry 500.
        using VirtualCluster cluster = new(
            $"{NoReserve}, snapshot-every-entries = 500, snapshot-spread = 0.99", "raft-actors.random-seed = 11", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        WriteMany(cluster, node, 0, 480);
        node.Until(s => s.SnapshotIndex.Value is > 0 and < 490);
    }

    [Fact]
    public void Crash_of_the_node_at_any_time_must_lose_nothing()
    {
        using VirtualCluster cluster = new(
            "snapshot-every-entries = 3, snapshot-reserved-entries = 2, restart-backoff-min = 1ms", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        int written = 0;
        for (int round = 0; round < 8; round++)
        {
            WriteMany(cluster, node, written, 10);
            written += 10;
            RecordingStateMachine killed = node.Machine;
            node.Child("node").Tell(Kill.Instance);
            node.Until(s => node.Machine != killed && s.IsReady && s.AppliedIndex == s.LastEntry.Index
                && s.Health == StreamHealth.Healthy && s.AppliedIndex.Value >= written);
        }

        Assert.Equal(Enumerable.Range(0, written).Select(i => $"w{i}"), node.Machine.Applied);
    }

    [Fact]
    public void Writes_must_go_on_while_a_snapshot_is_written()
    {
        TaskCompletionSource gate = new();
        using VirtualCluster cluster = new(NoReserve, members: 1);
        VirtualNode node = cluster.Nodes.Single();
        WriteMany(cluster, node, 0, 10);
        node.Machine.SaveGate = gate.Task;
        Task<SnapshotAnswer> snapshot = node.Stream.TakeSnapshotAsync();
        WriteMany(cluster, node, 10, 50);
        Assert.False(snapshot.IsCompleted);
        gate.SetResult();
        Assert.True(((SnapshotCompleted)cluster.Wait(snapshot)).Index < node.Status().AppliedIndex);

        VirtualNode again = cluster.Restart(node.Id);
        again.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
        Assert.Equal(Enumerable.Range(0, 60).Select(i => $"w{i}"), again.Machine.Applied);
    }

    [Fact]
    public void Snapshot_larger_than_a_frame_must_arrive_while_blocks_get_lost_and_clients_write()
    {
        using VirtualCluster cluster = new(
            "snapshot-every-entries = 8, snapshot-reserved-entries = 2, snapshot-block-bytes = 200KiB, snapshot-retry-interval = 100ms",
            system: "raft-actors.remoting.max-frame-bytes = 64000");
        VirtualNode leader = cluster.Leader();
        NodeId late = cluster.Follower().Id;
        cluster.Stop(late);
        leader = cluster.Leader();
        for (int i = 0; i < 20; i++)
        {
            leader.Write($"{i}".PadRight(100_000, 'x'));
        }

        leader.Until(s => s.SnapshotIndex.Value > 10);
        int blocks = 0;
        cluster.Filter((_, _, frame) => (PeerFrameType)frame.Bytes.Span[1] != PeerFrameType.Fragment || ++blocks % 23 != 0);
        VirtualNode back = cluster.Start(late);
        for (int i = 0; i < 20; i++)
        {
            leader.Write($"small {i}");
        }

        back.Until(s => s.AppliedIndex.Value > 30);
        Assert.True(blocks >= 23, "no fragment was lost");
        cluster.Heal();
        cluster.Converged();
        Assert.Equal(leader.Machine.Applied, back.Machine.Applied);
        Assert.Contains("load", back.Machine.Calls);
    }

    [Fact]
    public void Snapshot_that_is_being_loaded_must_stay_when_a_newer_one_arrives()
    {
        using VirtualCluster cluster = new(
            $"{NoReserve}, snapshot-every-entries = 10, snapshot-block-bytes = 1KiB, snapshot-reserved-for-peers = 0");
        VirtualNode leader = cluster.Leader();
        NodeId late = cluster.Follower().Id;
        cluster.Stop(late);
        leader = cluster.Leader();
        WriteInSmallBatches(cluster, leader, 0, 200);
        leader.Until(s => s.SnapshotIndex.Value > 150);

        cluster.Isolate(late);
        VirtualNode back = cluster.Start(late);
        TaskCompletionSource gate = new();
        back.Machine.LoadGate = gate.Task;
        cluster.Heal();
        cluster.Until(() => back.Machine.Calls.Contains("load"));

        // It is cut off again until the log of the others does not reach back to where it is.
        cluster.Isolate(late);
        long first = HeadersOf(cluster, late).Max();
        leader = cluster.Leader();
        WriteInSmallBatches(cluster, leader, 200, 200);
        leader.Until(s => s.SnapshotIndex.Value > 350);
        cluster.Heal();
        cluster.Until(() => HeadersOf(cluster, late).Max() > first);

        // Long enough for the newer one to be recorded and the older ones to be deleted.
        cluster.Advance(TimeSpan.FromMilliseconds(300));
        Assert.Contains(first, HeadersOf(cluster, late));
        gate.SetResult();

        cluster.Converged();
        Assert.Equal(leader.Machine.Applied, back.Machine.Applied);
        cluster.Until(() => HeadersOf(cluster, late).Min() > first);
    }

    private static void WriteMany(VirtualCluster cluster, VirtualNode node, int first, int count) =>
        Assert.All(
            cluster.WaitAll(Enumerable.Range(first, count).Select(i => node.BeginPropose($"w{i}"))),
            a => Assert.IsType<ProposalCommitted>(a));

    private static void WriteInSmallBatches(VirtualCluster cluster, VirtualNode node, int first, int count)
    {
        // A log is cut between batches only.
        for (int i = first; i < first + count; i += 10)
        {
            WriteMany(cluster, node, i, 10);
        }
    }

    /// <summary>The indices of the snapshots that a member has whole.</summary>
    private long[] HeadersOf(VirtualCluster cluster, NodeId node) => [.. cluster.Local.CopyDisk(node).Snapshots.Values
        .SelectMany(snapshots => snapshots.Keys)
        .Where(number => (number & 0xFFFFF) == 0xFFFFF)
        .Select(number => number >> 20)
        .DefaultIfEmpty()];
}
