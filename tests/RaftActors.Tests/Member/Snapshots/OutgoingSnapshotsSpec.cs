using RaftActors.Internal.Members.Snapshots;
using Xunit;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>Whose turn it is to get a snapshot, and when the next block may go.</summary>
[Trait("Tier", "Quick")]
public sealed class OutgoingSnapshotsSpec
{
    private static readonly NodeId Two = new(2);
    private static readonly NodeId Three = new(3);

    [Fact]
    public void Peers_above_the_limit_must_wait_for_their_turn()
    {
        OutgoingSnapshots outgoing = new(most: 1, bytesPerSecond: 0, electionTimeout: TimeSpan.FromSeconds(1));
        Assert.NotNull(outgoing.Begin(To(Two, 10)));
        Assert.Null(outgoing.Begin(To(Three, 20)));
        Assert.Null(outgoing.Next());

        outgoing.End(Two);
        Effect.SendSnapshot? next = outgoing.Next();
        Assert.Equal(Three, next?.Peer);
        Assert.NotNull(outgoing.Begin(next!));
        Assert.Null(outgoing.Next());
    }

    [Fact]
    public void Peer_that_needs_another_one_must_begin_anew_and_keep_no_older_one()
    {
        OutgoingSnapshots outgoing = new(most: 2, bytesPerSecond: 0, electionTimeout: TimeSpan.FromSeconds(1));
        OutgoingSnapshot? first = outgoing.Begin(To(Two, 10));
        outgoing.Begin(To(Three, 20));
        Assert.Equal(new LogIndex(10), outgoing.Oldest);
        Assert.NotSame(first, outgoing.Begin(To(Two, 30)));
        Assert.Equal(new LogIndex(20), outgoing.Oldest);
        Assert.Equal([Two, Three], outgoing.Clear().Order());
        Assert.Null(outgoing.Oldest);
    }

    [Fact]
    public void All_transfers_must_share_the_bytes_per_second()
    {
        OutgoingSnapshots outgoing = new(most: 2, bytesPerSecond: 1000, electionTimeout: TimeSpan.FromSeconds(1));
        TimeSpan now = TimeSpan.FromSeconds(5);
        Assert.Equal(now, outgoing.Reserve(now, 2000));
        Assert.Equal(now + TimeSpan.FromSeconds(2), outgoing.Reserve(now, 500));
        Assert.Equal(now + TimeSpan.FromSeconds(9), outgoing.Reserve(now + TimeSpan.FromSeconds(9), 500));
    }

    private static Effect.SendSnapshot To(NodeId peer, long index) =>
        new(peer, new SnapshotInfo(new EntryId(new Term(1), new LogIndex(index)), new StreamMembership([])));
}
