using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Log;

/// <summary>A member that gets a snapshot is not behind the log again when it has it, however much is written meanwhile.</summary>
[Trait("Tier", "Quick")]
public sealed class ReserveForPeersSpec
{
    [Fact]
    public void What_follows_the_snapshot_that_a_member_gets_stays()
    {
        CoreDriver leader = Installing();

        Write(leader, 6, 9);
        Snapshot(leader, 8);
        Assert.Equal((5L, 8L), (Base(leader), leader.Core.Snapshot!.Last.Index.Value));

        // It has it: it goes on with the log, not with the next snapshot.
        leader.Receive(3, new InstallSnapshotReply(leader.Core.Term, leader.LastTokenTo(3), true, new LogIndex(5), Id: 7, Offset: 0, Installed: true));
        Assert.Empty(leader.All<Effect.SendSnapshot>());
        Assert.Equal(5, leader.SentOne<AppendEntries>(3).Previous.Index.Value);

        // And so it stays until it is where the others are.
        Write(leader, 10, 12);
        Snapshot(leader, 11);
        Assert.Equal(5, Base(leader));
        leader.Acknowledge(3, 12);
        Snapshot(leader, 12);
        Assert.Equal(12, Base(leader));
        Write(leader, 13, 14);
        Snapshot(leader, 13);
        Assert.Equal(13, Base(leader));
    }

    [Fact]
    public void Member_that_is_silent_keeps_nothing()
    {
        CoreDriver leader = Installing();

        Write(leader, 6, 9);
        leader.Wait(leader.Core.Options.ElectionTimeoutMax + TimeSpan.FromMilliseconds(1));
        Snapshot(leader, 8);

        Assert.Equal(8, Base(leader));
    }

    [Fact]
    public void No_more_is_kept_than_the_bound()
    {
        CoreDriver leader = Installing(reserved: 600);

        Write(leader, 6, 7);
        Snapshot(leader, 6);
        Assert.Equal(5, Base(leader));
        Write(leader, 8, 20);
        Snapshot(leader, 19);
        Assert.Equal(19, Base(leader));
    }

    [Theory]
    [InlineData(600, 5)]
    [InlineData(0, 19)]
    public void Larger_snapshot_raises_the_bound_unless_that_is_zero(long reserved, long expectedBase)
    {
        CoreDriver leader = Installing(reserved);

        Write(leader, 6, 20);
        leader.Step(new RaftInput.SnapshotTaken(leader.Core.DescribeSnapshot(new LogIndex(19))!) { Bytes = 1 << 20 });
        Assert.Equal(expectedBase, Base(leader));
    }

    [Theory]
    [InlineData(5L << 30, 1L << 30, true)]
    [InlineData(64L << 20, 1L << 30, true)]
    [InlineData(17L << 20, 1L << 30, false)]
    [InlineData(5L << 30, 17L << 20, false)]
    [InlineData(5L << 30, 0, false)]
    [InlineData(1000, 1L << 30, false)]
    public void What_a_silent_member_lacks_stays_if_it_is_less_than_a_large_snapshot(long snapshotBytes, long reserved, bool isKept)
    {
        const int Batches = 200, Entries = 100, Last = 1 + (Batches * Entries);
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)) with { ReservedBytesForPeers = reserved });
        leader.Acknowledge(2, 1);
        leader.Acknowledge(3, 1);
        for (int batch = 1; batch <= Batches; batch++)
        {
            leader.Propose([.. Enumerable.Repeat(new string('x', 1000), Entries)]);
            leader.Confirm();
            leader.Acknowledge(2, 1 + (batch * Entries));
        }

        leader.Step(new RaftInput.Applied(new LogIndex(Last)));
        leader.Wait(leader.Core.Options.ElectionTimeoutMax + TimeSpan.FromMilliseconds(1));
        leader.Step(new RaftInput.SnapshotTaken(leader.Core.DescribeSnapshot(new LogIndex(Last))!) { Bytes = snapshotBytes });

        Assert.Equal(isKept ? 1 : Last - leader.Core.Options.ReservedEntries, Base(leader));
    }

    [Fact]
    public void Follower_keeps_nothing_for_others()
    {
        CoreDriver leader = Installing();

        Write(leader, 6, 9);
        leader.Step(new RaftInput.StepDown());
        Snapshot(leader, 8);

        Assert.Equal(8, Base(leader));
    }

    /// <summary>Five entries, compacted; member 2 has them all, and member 3 gets the snapshot.</summary>
    private static CoreDriver Installing(long reserved = 1 << 20)
    {
        CoreDriver leader = Leading(Options(Voters(1, 2, 3)) with { ReservedEntries = 0, ReservedBytesForPeers = reserved });
        leader.Acknowledge(2, 1);
        Write(leader, 2, 5);
        Snapshot(leader, 5);
        leader.Elapse(RaftTimer.Heartbeat);
        leader.Acknowledge(3, 0);
        Assert.Equal(Node(3), leader.Only<Effect.SendSnapshot>().Peer);
        Assert.Equal(5, Base(leader));
        return leader;
    }

    private static void Write(CoreDriver leader, int first, int last)
    {
        for (int i = first; i <= last; i++)
        {
            leader.ProposeDurably(new string('x', 50));
            leader.Acknowledge(2, i);
        }

        leader.Step(new RaftInput.Applied(new LogIndex(last)));
    }

    private static void Snapshot(CoreDriver member, long index)
    {
        member.Step(new RaftInput.SnapshotTaken(member.Core.DescribeSnapshot(new LogIndex(index))!));
        member.Confirm();
    }

    private static long Base(CoreDriver member) => member.Core.LogBase.Index.Value;
}
