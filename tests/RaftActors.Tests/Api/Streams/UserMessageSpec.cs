using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Streams;

/// <summary>Messages of the application from member to member: at most once, bounded, split when they are large.</summary>
[Trait("Tier", "Quick")]
public sealed class UserMessageSpec
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Messages_must_reach_the_observer_and_subscribed_actors(bool remoting)
    {
        ConcurrentDictionary<NodeId, Mailbox> mailboxes = new();
        await using TestCluster cluster = remoting
            ? await TestCluster.StartRemotingAsync(observers: id => mailboxes.GetOrAdd(id, _ => new Mailbox()))
            : await TestCluster.StartInMemoryAsync(observers: id => mailboxes.GetOrAdd(id, _ => new Mailbox()));
        await cluster.Leader();
        await Reachable(cluster);
        TestNode from = cluster[new NodeId(1)];
        ConcurrentQueue<StreamMessageReceived> events = new();
        ActorSystem second = cluster[new NodeId(2)].System;
        second.EventStream.Subscribe(second.ActorOf(Props.Create(() => new Listener(events))), typeof(StreamMessageReceived));

        for (int i = 0; i < 100; i++)
        {
            Assert.Equal(MessageResult.Queued, from.Stream.SendMessage(new NodeId(2), Encoding.UTF8.GetBytes($"m{i}")));
        }

        byte[] large = new byte[900_000];
        new Random(1).NextBytes(large);
        Assert.Equal(MessageResult.Queued, from.Stream.SendMessage(new NodeId(2), large));
        Assert.Equal([new NodeId(2), new NodeId(3)], from.Stream.BroadcastMessage("all"u8.ToArray()).Keys);

        await Poll.UntilAsync(
            () => mailboxes[new NodeId(2)].Received.Count == 102 && mailboxes[new NodeId(3)].Received.Count == 1 && events.Count == 102);
        (NodeId From, byte[] Data)[] received = [.. mailboxes[new NodeId(2)].Received];
        Assert.All(received, m => Assert.Equal(new NodeId(1), m.From));
        Assert.Equal(Enumerable.Range(0, 100).Select(i => $"m{i}"), received.Where(m => m.Data.Length < 4 && m.Data[0] == 'm').Select(m => Encoding.UTF8.GetString(m.Data)));
        Assert.Contains(received, m => m.Data.AsSpan().SequenceEqual(large));
        Assert.All(events, e => Assert.Equal((cluster.Stream, new NodeId(2), new NodeId(1)), (e.Stream, e.Node, e.From)));
        Assert.Empty(mailboxes[new NodeId(1)].Received);
    }

    [Fact]
    public void What_cannot_be_sent_must_be_said()
    {
        using VirtualCluster cluster = new("max-user-message-size = 1000, user-message-queue-bytes = 100000");
        VirtualNode node = cluster.Leader();
        NodeId peer = cluster.Nodes.First(n => n != node).Id;

        Assert.Equal(MessageResult.TooLarge, node.Stream.SendMessage(peer, new byte[1001]));
        Assert.Equal(MessageResult.UnknownMember, node.Stream.SendMessage(new NodeId(77), new byte[1]));
        Assert.Equal(MessageResult.UnknownMember, node.Stream.SendMessage(node.Id, new byte[1]));
        Assert.All(node.Stream.BroadcastMessage(new byte[1001]).Values, r => Assert.Equal(MessageResult.TooLarge, r));
        node.StopStream();
        Assert.Equal(MessageResult.NotRunning, node.Stream.SendMessage(peer, new byte[1]));
        Assert.Empty(node.Stream.BroadcastMessage(new byte[1]));
    }

    [Fact]
    public void Receiver_that_is_busy_must_drop_what_is_too_much_and_take_messages_again_afterwards()
    {
        ConcurrentDictionary<NodeId, Mailbox> mailboxes = new();
        using VirtualCluster cluster = new(
            "max-user-message-size = 1000, user-message-queue-bytes = 100000",
            observers: id => mailboxes.GetOrAdd(id, _ => new Mailbox()));
        VirtualNode leader = cluster.Leader();
        VirtualNode follower = cluster.Follower();
        Mailbox mailbox = mailboxes[follower.Id];
        follower.BlockStateMachine();
        int sent = 0;
        while (follower.Streams.Traffic.DroppedUserMessages == 0)
        {
            // A full queue on the way out is possible too.
            sent += leader.Stream.SendMessage(follower.Id, new byte[1000]) == MessageResult.Queued ? 1 : 0;
            cluster.Advance(TimeSpan.FromMilliseconds(1));
        }

        // Consensus does not mind.
        leader.Write("meanwhile");
        follower.UnblockStateMachine();
        cluster.Until(() => mailbox.Received.Count >= 79);
        Assert.Equal(MessageResult.Queued, leader.Stream.SendMessage(follower.Id, "last"u8.ToArray()));
        cluster.Until(() => mailbox.Received.Any(m => m.Data.Length == 4));
        Assert.InRange(mailbox.Received.Count, 79, sent);
    }

    [Fact]
    public void Frame_that_the_transport_repeats_must_arrive_once_also_after_a_crash_of_the_channel()
    {
        ConcurrentDictionary<NodeId, Mailbox> mailboxes = new();
        using VirtualCluster cluster = new(observers: id => mailboxes.GetOrAdd(id, _ => new Mailbox()));
        VirtualNode leader = cluster.Leader();
        VirtualNode follower = cluster.Follower();
        List<PeerFrame> frames = [];
        cluster.Filter((_, _, frame) =>
        {
            if (PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out _) && header.Type == PeerFrameType.UserMessage)
            {
                frames.Add(new PeerFrame(frame.Bytes.ToArray()));
            }

            return true;
        });
        Mailbox mailbox = mailboxes[follower.Id];
        leader.Stream.SendMessage(follower.Id, "once"u8.ToArray());
        cluster.Until(() => mailbox.Received.Count == 1);

        follower.System.ActorSelection($"/user/raft/stream-{cluster.Stream}/node/replicator-{leader.Id}").Tell(Kill.Instance);
        follower.Receive(leader.Id, Assert.Single(frames));
        leader.Stream.SendMessage(follower.Id, "twice"u8.ToArray());

        cluster.Until(() => mailbox.Received.Count >= 2);
        Assert.Equal(["once", "twice"], mailbox.Received.Select(m => Encoding.UTF8.GetString(m.Data)));
    }

    private static async Task Reachable(TestCluster cluster)
    {
        foreach (TestNode node in cluster.Nodes)
        {
            await node.Write($"from {node.Stream.NodeId}");
        }

        await cluster.Converged();
    }

    private sealed class Mailbox : IStreamObserver
    {
        public ConcurrentQueue<(NodeId From, byte[] Data)> Received { get; } = new();

        public void OnMessage(NodeId from, ReadOnlyMemory<byte> data)
        {
            Received.Enqueue((from, data.ToArray()));
        }
    }

    private sealed class Listener(ConcurrentQueue<StreamMessageReceived> events) : UntypedActor
    {
        protected override void OnReceive(object message) => events.Enqueue((StreamMessageReceived)message);
    }
}
