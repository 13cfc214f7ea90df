using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>Who gets bundles, over real loopback remoting, while the other node is upgraded and taken back.</summary>
[Trait("Tier", "Quick")]
public sealed class BundlingSpec
{
    private const int Streams = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly NodeId Self = new(1);

    [Fact]
    public async Task Vote_requests_of_many_streams_must_go_together_only_to_a_node_that_reads_bundles()
    {
        using CancellationTokenSource late = new(Patience);
        await using InProcessCluster cluster = new(2);
        ActorSystem node = Start(cluster, 1);
        await Task.WhenAll(
            Enumerable.Range(0, Streams).Select(_ => TestNode.StartAsync(node, TestConfig.NewStream(), Self, cluster.Members)));

        ActorSystem peer = Start(cluster, 2);
        ChannelReader<PeerFrame> frames = Listen(peer);
        await AssertAloneAsync(frames, late.Token);

        ((ExtendedActorSystem)peer).SystemActorOf(Props.Create<MemberWatch>(), BundleNegotiation.ActorName);
        int streamsInOneMessage;
        do
        {
            streamsInOneMessage = StreamsThatAskForVotes(await frames.ReadAsync(late.Token));
        }
        while (streamsInOneMessage < 2);
        await cluster.StopAsync(2);

        ActorSystem older = Start(cluster, 2);
        await AssertAloneAsync(Listen(older), late.Token, mayBeUnderWay: Streams * 2);
    }

    [Fact]
    public async Task Node_must_take_each_frame_of_a_bundle_and_none_of_a_damaged_one()
    {
        await using InProcessCluster cluster = new(1);
        RaftStreams streams = RaftStreams.Get(Start(cluster, 1));
        PeerFrame frame = PeerBody.Encode(new TimeoutNow(new Term(1)), new StreamId(7), new NodeId(2), Self);
        PeerFrame bundle = BundleBody.Encode([frame, frame, frame]);
        byte[] damaged = bundle.Bytes.ToArray();
        damaged[^1] ^= 1;

        streams.Supervisor.Tell(new PeerFrame(damaged));
        streams.Supervisor.Tell(bundle);
        await streams.Supervisor.Ask<ActorIdentity>(new Identify("behind both"), Patience);

        Assert.Equal((1, 3), (streams.Traffic.BadFrames, streams.Traffic.UnknownStreams));
    }

    private static ActorSystem Start(InProcessCluster cluster, int node)
    {
        // Nobody is elected here: short timeouts only make for many vote requests.
        Config config = ConfigurationFactory.ParseString("""
            raft-actors.stream-defaults { election-timeout-min = 300ms, election-timeout-max = 600ms }
            """).WithFallback(TestConfig.Fast);
        return cluster.StartSystem(node, config, MemberSystem.Setup);
    }

    private static ChannelReader<PeerFrame> Listen(ActorSystem system)
    {
        Channel<PeerFrame> frames = Channel.CreateUnbounded<PeerFrame>();
        system.ActorOf(Props.Create(() => new Listener(frames.Writer)), "raft");
        return frames.Reader;
    }

    private static async Task AssertAloneAsync(ChannelReader<PeerFrame> frames, CancellationToken late, int mayBeUnderWay = 0)
    {
        for (int i = -mayBeUnderWay; i < Streams * 4; i++)
        {
            Assert.False(BundleBody.IsBundle(await frames.ReadAsync(late)) && i >= 0, "a node that reads none got a bundle");
        }
    }

    private static int StreamsThatAskForVotes(PeerFrame bundle) =>
        BundleBody.IsBundle(bundle) && BundleBody.TryDecode(bundle, out List<PeerFrame>? frames, out _)
            ? frames.Select(HeaderOf).Where(header => header.Type == PeerFrameType.RequestVote).DistinctBy(header => header.Stream).Count()
            : 0;

    private static PeerFrameHeader HeaderOf(PeerFrame frame)
    {
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out _, out string? error), error);
        return header;
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(ChannelWriter<PeerFrame> frames) => Receive<PeerFrame>(frame => frames.TryWrite(frame));
    }
}
