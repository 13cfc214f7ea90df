using RaftActors.Internal.Network.Frames;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host;

/// <summary>Frames reach a stream while it runs on a node. At other times the node answers them itself.</summary>
[Trait("Tier", "Quick")]
public sealed class UnknownStreamSpec
{
    [Fact]
    public void Frame_for_a_stopped_stream_must_be_counted_and_answered_with_the_id_of_that_stream()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode follower = cluster.Follower();
        StreamId other = new(7);
        RaftStream[] members = [.. cluster.Nodes.Select(node => node.AddStream(other))];
        RaftStream remaining = members.Single(member => member.NodeId == leader.Id);
        Assert.IsType<ProposalCommitted>(cluster.Wait(remaining.ProposeAsync("one"u8.ToArray())));
        long before = follower.Streams.Traffic.UnknownStreams;
        List<StreamId> answered = [];
        cluster.Filter((from, to, frame) =>
        {
            Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out _, out _));
            if (from == follower.Id && header.Type == PeerFrameType.UnknownStream)
            {
                answered.Add(header.Stream);
            }

            return true;
        });

        cluster.Wait(follower.Streams.StopStreamAsync(other));
        Assert.IsType<ProposalCommitted>(cluster.Wait(remaining.ProposeAsync("two"u8.ToArray())));
        cluster.Until(() => answered.Count > 0);

        Assert.All(answered, stream => Assert.Equal(other, stream));
        Assert.True(follower.Streams.Traffic.UnknownStreams > before);
        follower.Write("the node's first stream still works");
    }

    [Fact]
    public void Status_must_say_when_a_peer_was_last_heard()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        follower.Write("one");
        DateTimeOffset? before = follower.Status().LastPeerActivity;

        cluster.Advance(TimeSpan.FromSeconds(1));
        follower.Write("two");

        Assert.NotNull(before);
        Assert.True(follower.Status().LastPeerActivity > before);
    }
}
