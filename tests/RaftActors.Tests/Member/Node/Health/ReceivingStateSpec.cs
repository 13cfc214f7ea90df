using RaftActors.Internal.Network.Frames;
using RaftActors.Tests.Support;
using static System.TimeSpan;

namespace RaftActors.Tests.Members.Node.Health;

/// <summary>A follower that lags a little may need a snapshot. It stays ready for as long as its callers only wait.</summary>
public sealed class ReceivingStateSpec
{
    private const string NoReserve = "snapshot-reserved-entries = 0, snapshot-block-bytes = 4KiB, snapshot-bytes-per-second = 16KiB";

    [Fact]
    public void A_follower_stays_ready_and_answers_during_a_short_transfer()
    {
        using VirtualCluster cluster = new(NoReserve);
        VirtualNode follower = BeginTransfer(cluster, entries: 3);

        Assert.Equal((StreamHealth.Healthy, true), (follower.Status().Health, follower.Status().IsReady));
        follower.Write("served");
    }

    [Fact]
    public void A_follower_is_not_ready_once_the_transfer_has_outlasted_the_client_timeout()
    {
        using VirtualCluster cluster = new(NoReserve);
        VirtualNode follower = BeginTransfer(cluster, entries: 12);

        cluster.Advance(FromSeconds(4.5));

        Assert.Equal((StreamHealth.CatchingUp, false), (follower.Status().Health, follower.Status().IsReady));
    }

    [Fact]
    public void A_follower_that_is_far_behind_is_not_ready_at_once()
    {
        using VirtualCluster cluster = new($"{NoReserve}, catch-up-margin = 2");
        VirtualNode follower = BeginTransfer(cluster, entries: 3);

        Assert.Equal((StreamHealth.CatchingUp, false), (follower.Status().Health, follower.Status().IsReady));
    }

    /// <summary>Lets a follower miss entries that the leader compacts, and returns it a second after the snapshot has begun.</summary>
    private static VirtualNode BeginTransfer(VirtualCluster cluster, int entries)
    {
        (VirtualNode leader, VirtualNode follower) = (cluster.Leader(), cluster.Follower());
        cluster.Converged();
        cluster.Filter((_, to, _) => to != follower.Id);
        for (int i = 0; i < entries; i++)
        {
            byte[] noise = new byte[12 * 1024];
            new Random(i).NextBytes(noise);
            leader.Write(Convert.ToBase64String(noise));
        }

        Assert.IsType<SnapshotCompleted>(cluster.Wait(leader.Stream.TakeSnapshotAsync()));
        bool hasBegun = false;
        cluster.Filter((_, _, frame) =>
        {
            hasBegun |= PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out _, out _)
                && header.Type == PeerFrameType.SnapshotBlock;
            return true;
        });
        cluster.Until(() => hasBegun);
        cluster.Advance(FromSeconds(1));
        Assert.True(follower.Status().CommitIndex < leader.Status().SnapshotIndex);
        return follower;
    }
}
