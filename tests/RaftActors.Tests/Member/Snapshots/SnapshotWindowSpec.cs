using RaftActors.TestKit;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>A member fetches a snapshot of about 200 blocks over a long link, with several blocks in flight.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotWindowSpec : IDisposable
{
    private const int Blocks = 200;
    private const int BlockBytes = 1024;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(30);

    private readonly VirtualCluster _cluster = new($"snapshot-reserved-entries = 0, snapshot-block-bytes = {BlockBytes}b");
    private readonly List<TimeSpan> _sentAt = [];
    private readonly NodeId _late;

    public SnapshotWindowSpec()
    {
        _cluster.Stop(_late = _cluster.Follower().Id);
        VirtualNode leader = _cluster.Leader();
        for (int i = 0; i < 20; i++)
        {
            leader.Write($"{i}".PadRight(Blocks * BlockBytes / 20, 'x'));
        }

        Assert.IsType<SnapshotCompleted>(_cluster.Wait(leader.Stream.TakeSnapshotAsync()));
        _cluster.Local.SetNetwork(new LocalNetworkOptions { MinDelay = RoundTrip / 2, MaxDelay = RoundTrip / 2 });
    }

    private double RoundTrips => (_sentAt[^1] - _sentAt[0]) / RoundTrip;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Transfer_must_not_take_a_round_trip_for_each_block()
    {
        Transfer(isLost: _ => false);

        Assert.InRange(_sentAt.Count, Blocks, Blocks + 2);
        Assert.InRange(RoundTrips, 1, Blocks / 5);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    [InlineData(Blocks)]
    public void Lost_block_must_cost_at_most_one_window(int block)
    {
        bool wasLost = false;
        Transfer(sent => !wasLost && (wasLost = sent.Offset == block * BlockBytes));

        Assert.True(wasLost);
        Assert.InRange(_sentAt.Count, Blocks + 1, Blocks + 20);
    }

    [Fact]
    public void Member_that_takes_one_block_at_a_time_must_get_them_about_as_fast_as_that()
    {
        Transfer(isLost: _ => _sentAt.Count > 1 && _sentAt[^1] - _sentAt[^2] < RoundTrip / 4);

        Assert.InRange(_sentAt.Count, Blocks, Blocks * 1.1);
        Assert.InRange(RoundTrips, 1, Blocks * 1.1);
    }

    [Fact]
    public void Duplicated_and_reordered_frames_must_not_multiply_the_blocks()
    {
        _cluster.Local.SetNetwork(new LocalNetworkOptions { MinDelay = RoundTrip / 4, MaxDelay = RoundTrip / 2, Duplication = 0.1 });
        Transfer(isLost: _ => false);

        Assert.InRange(_sentAt.Count, Blocks, Blocks * 2);
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(100, true)]
    [InlineData(Blocks - 1, true)]
    [InlineData(3, false)]
    [InlineData(100, false)]
    [InlineData(Blocks - 1, false)]
    public void Transfer_must_outlast_the_restart_of_either_end_with_blocks_in_flight(int block, bool isLeader)
    {
        NodeId leader = _cluster.Leader().Id;
        _cluster.Converged();
        Assert.IsType<SnapshotCompleted>(_cluster.Wait(_cluster.Follower().Stream.TakeSnapshotAsync()));
        _cluster.Local.Drop<InstallSnapshot>(when: _ => IsFlood());
        _cluster.Start(_late);
        _cluster.Until(() => _sentAt.Count > block);
        _cluster.Local.SetNetwork(new LocalNetworkOptions { MinDelay = RoundTrip / 4, MaxDelay = RoundTrip / 2, Duplication = 0.1 });

        _cluster.Local.Crash(isLeader ? leader : _late);
        _cluster.Start(isLeader ? leader : _late);

        _cluster.Converged();
        Assert.InRange(_sentAt.Count, Blocks, Blocks * 3);

        bool IsFlood()
        {
            _sentAt.Add(_cluster.Local.Now);
            return _sentAt.Count > 10 * Blocks;
        }
    }

    [Fact]
    public void Member_whose_disk_is_too_small_must_get_the_snapshot_again_only_after_the_retry_interval()
    {
        const int BlocksThatFit = 100;
        TimeSpan retryInterval = TimeSpan.FromSeconds(2);
        List<TimeSpan> failedAt = [];
        List<TimeSpan> begunAt = [];
        _cluster.Start(_late);
        _cluster.Local.MemberOf(_late).Store.Error = Storage.Shortages.NoSpace;
        _cluster.Local.Drop<InstallSnapshotReply>(when: reply =>
        {
            if (reply.Accepted && reply.Offset == BlocksThatFit * BlockBytes)
            {
                failedAt.Add(_cluster.Local.Now);
                _cluster.Local.FailJournal(_late);
            }

            return false;
        });
        _cluster.Local.Drop<InstallSnapshot>(when: block =>
        {
            // The member has discarded its blocks, so there is room again.
            if (block.Offset == 0 && begunAt.Count < failedAt.Count)
            {
                begunAt.Add(_cluster.Local.Now);
                _cluster.Local.HealJournal(_late);
            }

            return false;
        });

        _cluster.Until(() => begunAt.Count == 3);

        Assert.All(begunAt.Zip(failedAt), at => Assert.InRange(at.First - at.Second, retryInterval, 2 * retryInterval));
    }

    private void Transfer(Func<InstallSnapshot, bool> isLost)
    {
        _cluster.Local.Drop<InstallSnapshot>(when: block =>
        {
            _sentAt.Add(_cluster.Local.Now);

            // A flood of blocks ends the test by starving the member.
            return _sentAt.Count > 10 * Blocks || isLost(block);
        });
        VirtualNode back = _cluster.Start(_late);
        _cluster.Converged();
        Assert.Contains("load", back.Machine.Calls);
    }
}
