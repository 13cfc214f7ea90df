using Akka.Dispatch;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Network.Frames;

/// <summary>Small frames to one node go together, and nothing is lost, changed or overtaken by that.</summary>
[Trait("Tier", "Quick")]
public sealed class FrameBundlerSpec
{
    private const int MaxFrame = 2000;

    private readonly List<PeerFrame> _wire = [];
    private readonly Queue<IRunnable> _deferred = new();
    private readonly FrameBundler _bundler;
    private bool _canDefer = true;

    public FrameBundlerSpec() => _bundler = new FrameBundler(MaxFrame, _wire.Add, Defer);

    [Fact]
    public void Frames_that_wait_together_must_be_one_message_and_a_lone_one_must_stay_as_it_is()
    {
        _bundler.SetEnabled(true);
        PeerFrame[] frames = [Frame(1), Frame(2), Frame(3)];
        Array.ForEach(frames, _bundler.Send);
        Assert.Empty(_wire);
        Assert.Single(_deferred);
        RunDeferred();
        Assert.Equal(frames.Select(Hex), Unpack(Assert.Single(_wire)).Select(Hex));

        _bundler.Send(frames[0]);
        RunDeferred();
        Assert.Same(frames[0], _wire[1]);
    }

    [Fact]
    public void Node_that_may_not_read_bundles_must_get_none_also_of_what_waits_already()
    {
        PeerFrame[] frames = [Frame(1), Frame(2), Frame(3)];
        _bundler.Send(frames[0]);
        Assert.Single(_wire);

        _bundler.SetEnabled(true);
        Array.ForEach(frames[1..], _bundler.Send);
        _bundler.SetEnabled(false);
        Assert.Equal(frames, _wire);
    }

    [Fact]
    public void Frames_of_any_size_must_arrive_once_in_order_and_within_the_size_of_a_frame()
    {
        int seed = TestSeed.Fresh();
        Random random = new(seed);
        List<PeerFrame> sent = [];
        for (uint i = 0; i < 5000; i++)
        {
            _canDefer = random.Next(10) > 0;
            sent.Add(Frame(i, random.Next(random.Next(10) == 0 ? MaxFrame - 100 : 200)));
            _bundler.Send(sent[^1]);
            switch (random.Next(30))
            {
                case 0:
                    RunDeferred();
                    break;
                case 1:
                    _bundler.SetEnabled(random.Next(4) > 0);
                    break;
            }
        }

        RunDeferred();
        Assert.True(sent.Select(Hex).SequenceEqual(_wire.SelectMany(Unpack).Select(Hex)), $"seed {seed}");
        Assert.True(_wire.Count < sent.Count && _wire.TrueForAll(frame => frame.Bytes.Length <= MaxFrame), $"seed {seed}");
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(49)]
    [InlineData(52)]
    [InlineData(int.MaxValue)]
    public void Bundle_with_a_wrong_length_must_be_refused_although_its_checksum_fits(int length)
    {
        Assert.Equal(51, Frame(1).Bytes.Length);
        byte[] bundle = BundleBody.Encode([Frame(1)]).Bytes.ToArray();
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(bundle.AsSpan(PeerFrameHeader.Size), length);

        Assert.False(BundleBody.TryDecode(PeerFrameHeader.Seal(bundle), out _, out string? error));
        Assert.Contains("impossible length", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Bundle_within_a_bundle_must_be_refused()
    {
        Assert.False(BundleBody.TryDecode(BundleBody.Encode([Frame(1), BundleBody.Encode([Frame(2)])]), out _, out string? error));
        Assert.Equal("a bundle within a bundle", error);
    }

    private static PeerFrame Frame(uint stream, int bytes = 0) =>
        UserMessageBody.Encode(7, new byte[bytes], new StreamId(stream), new NodeId(1), new NodeId(2));

    private static string Hex(PeerFrame frame) => Convert.ToHexString(frame.Bytes.Span);

    private static List<PeerFrame> Unpack(PeerFrame frame) =>
        BundleBody.IsBundle(frame) && BundleBody.TryDecode(frame, out List<PeerFrame>? frames, out _) ? frames : [frame];

    private bool Defer(IRunnable work)
    {
        if (_canDefer)
        {
            _deferred.Enqueue(work);
        }

        return _canDefer;
    }

    private void RunDeferred()
    {
        while (_deferred.TryDequeue(out IRunnable? work))
        {
            work.Run();
        }
    }
}
