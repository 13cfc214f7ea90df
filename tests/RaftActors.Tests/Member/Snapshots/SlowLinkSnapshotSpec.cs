using RaftActors.TestKit;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>A member fetches a snapshot of 6 MB from a leader whose frames all queue up on one slow link.</summary>
[Trait("Tier", "Quick")]
public sealed class SlowLinkSnapshotSpec
{
    [Theory]
    [InlineData(64 << 10, 500_000)]
    [InlineData(512 << 10, 600_000)]
    public void Heartbeats_must_not_wait_behind_a_whole_window(int blockBytes, double bytesPerSecond)
    {
        using VirtualCluster cluster = new(
            $"snapshot-reserved-entries = 0, snapshot-block-bytes = {blockBytes}b", "raft-actors.remoting.max-frame-bytes = 124000b");
        NodeId late = cluster.Follower().Id;
        cluster.Stop(late);
        VirtualNode leader = cluster.Leader();
        Random random = new(1);
        for (int i = 0; i < 60; i++)
        {
            leader.Write(new string(random.GetItems<char>("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", 100_000)));
        }

        Assert.IsType<SnapshotCompleted>(cluster.Wait(leader.Stream.TakeSnapshotAsync()));
        (TimeSpan freeAt, TimeSpan longest, long sent) = (default, default, 0);
        cluster.Filter((from, _, frame) =>
        {
            TimeSpan delay = TimeSpan.FromMilliseconds(1);
            if (from == leader.Id)
            {
                TimeSpan now = cluster.Local.Now;
                freeAt = (freeAt > now ? freeAt : now) + TimeSpan.FromSeconds(frame.Bytes.Length / bytesPerSecond);
                delay += freeAt - now;
                (longest, sent) = (delay > longest ? delay : longest, sent + frame.Bytes.Length);
            }

            cluster.Local.Network.Options = new LocalNetworkOptions { MinDelay = delay, MaxDelay = delay };
            return true;
        });
        Term term = leader.Status().Term;

        VirtualNode back = cluster.Start(late);
        cluster.Until(() => back.Machine.Calls.Contains("load"));

        // The shortest election timeout is one second.
        Assert.True(
            longest < TimeSpan.FromSeconds(1) && leader.Status().Term == term,
            $"A frame has waited {longest}. The term went from {term} to {leader.Status().Term}, and {sent} bytes were sent.");
    }
}
