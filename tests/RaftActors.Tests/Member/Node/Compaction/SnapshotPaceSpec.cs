using Akka.Actor;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node.Compaction;

/// <summary>When snapshots are taken by themselves, how fast and to how many they are sent, and what a crash of their actor costs.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotPaceSpec
{
    private const string NoReserve = "snapshot-reserved-entries = 0";
    private const string NoThresholds = $"{NoReserve}, snapshot-every-entries = 0, snapshot-every-bytes = 0";

    [Fact]
    public void Bytes_must_lead_to_a_snapshot_before_entries_do()
    {
        using VirtualCluster cluster = new($"{NoReserve}, snapshot-every-entries = 100000, snapshot-every-bytes = 20KiB", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        for (int i = 0; i < 10; i++)
        {
            node.Write(new string('x', 1000));
        }

        Assert.Equal(LogIndex.Zero, node.Status().SnapshotIndex);
        for (int i = 0; i < 15; i++)
        {
            node.Write(new string('x', 1000));
        }

        node.Until(s => s.SnapshotIndex.Value >= 15);
    }

    [Fact]
    public void Time_must_lead_to_a_snapshot_if_anything_was_applied_and_not_again_without_news()
    {
        using VirtualCluster cluster = new($"{NoThresholds}, snapshot-by-time = on, snapshot-interval = 100ms", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        StreamStatus first = node.Until(s => s.SnapshotIndex == s.AppliedIndex);
        node.Write("two");
        node.Until(s => s.SnapshotIndex > first.SnapshotIndex);
        cluster.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(2, node.Machine.Saves);
    }

    [Theory]
    [InlineData("snapshot-bytes-per-second = 64KiB", 1.0)]
    [InlineData("snapshot-bytes-per-second = 0", 0.0)]
    public void Bytes_per_second_must_hold_for_all_transfers_together(string setting, double leastSeconds)
    {
        // Two members lack about 64 KiB each, one transfer at a time.
        using VirtualCluster cluster = new($"{NoThresholds}, snapshot-block-bytes = 8KiB, max-snapshot-transfers = 1, {setting}");
        VirtualNode leader = cluster.Leader();
        NodeId late = cluster.Follower().Id;
        cluster.Stop(late);
        leader = cluster.Leader();
        for (int i = 0; i < 100; i++)
        {
            leader.Write($"{i}".PadRight(1000, 'x'));
        }

        Assert.IsType<SnapshotCompleted>(cluster.Wait(leader.Stream.TakeSnapshotAsync()));
        TimeSpan started = cluster.Local.Now;
        VirtualNode back = cluster.Start(late);
        cluster.Converged();
        Assert.True((cluster.Local.Now - started).TotalSeconds >= leastSeconds, "faster than allowed");
        Assert.Contains("load", back.Machine.Calls);
    }

    [Theory]
    [InlineData(0, 30)]
    [InlineData(5, 80)]
    public void Failed_snapshot_that_is_not_due_must_be_retried_after_30_s_and_ten_times_its_duration(int tookSeconds, int pauseSeconds)
    {
        TaskCompletionSource gate = new();
        using VirtualCluster cluster = new(NoThresholds, members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        node.Machine.SaveGate = gate.Task;
        Task<SnapshotAnswer> snapshot = node.Stream.TakeSnapshotAsync();
        cluster.Advance(TimeSpan.FromSeconds(tookSeconds));
        gate.SetException(new InvalidOperationException("told to fail"));
        Assert.IsType<SnapshotFailed>(cluster.Wait(snapshot));
        node.Machine.SaveGate = Task.CompletedTask;

        // The stream is quiesced by then, so the status is what makes it review its snapshots.
        cluster.Advance(TimeSpan.FromSeconds(pauseSeconds - 1));
        node.Status();
        cluster.Advance(TimeSpan.FromSeconds(0.5));
        Assert.Equal(1, node.Machine.Saves);
        cluster.Advance(TimeSpan.FromSeconds(1));
        node.Status();
        cluster.Advance(TimeSpan.FromSeconds(0.5));
        Assert.Equal(2, node.Machine.Saves);
        node.Until(s => s.SnapshotIndex == s.AppliedIndex && s.Health == StreamHealth.Healthy);
    }

    [Fact]
    public void Failed_snapshot_that_is_due_must_be_retried_after_the_retry_interval_and_not_for_each_write()
    {
        using VirtualCluster cluster = new($"{NoReserve}, snapshot-every-entries = 5, snapshot-retry-interval = 10s", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Machine.SaveGate = Task.FromException(new InvalidOperationException("told to fail"));
        for (int i = 0; i < 30; i++)
        {
            node.Write($"w{i}");
        }

        node.Machine.SaveGate = Task.CompletedTask;
        cluster.Advance(TimeSpan.FromSeconds(8));
        Assert.Equal(1, node.Machine.Saves);
        cluster.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(2, node.Machine.Saves);
        node.Until(s => s.SnapshotIndex == s.AppliedIndex);
    }

    [Fact]
    public void Crash_of_the_snapshot_actor_must_end_the_attempt_with_an_answer_and_not_hinder_the_next()
    {
        TaskCompletionSource gate = new();
        using VirtualCluster cluster = new($"{NoReserve}, snapshot-every-entries = 0", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        for (int i = 0; i < 20; i++)
        {
            node.Write($"w{i}");
        }

        node.Machine.SaveGate = gate.Task;
        Task<SnapshotAnswer> snapshot = node.Stream.TakeSnapshotAsync();

        // Behind the request, in the node's own order: it has begun.
        node.Status();
        node.System.ActorSelection($"/user/raft/stream-{node.Stream.Id}/node/snapshots").Tell(Kill.Instance);
        SnapshotFailed failed = Assert.IsType<SnapshotFailed>(cluster.Wait(snapshot));
        Assert.Contains("restarted", failed.Reason, StringComparison.Ordinal);
        gate.SetResult();
        node.Machine.SaveGate = Task.CompletedTask;
        node.Write("goes on");

        cluster.Until(() => cluster.Wait(node.Stream.TakeSnapshotAsync()), answer => answer is SnapshotCompleted);
    }
}
