using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using Xunit;

namespace RaftActors.Tests.Network.Frames;

/// <summary>The window of fragments to one peer, and the order of frames around it.</summary>
[Trait("Tier", "Quick")]
public sealed class OutgoingFramesSpec
{
    private const int MaxBytes = 10;

    private readonly List<string> _sent = [];
    private readonly OutgoingFrames<PeerFrame> _frames;

    public OutgoingFramesSpec() => _frames = new(new FragmentWindow(2, 2), frame => _sent.Add(Text(frame)), () => TimeSpan.Zero);

    [Fact]
    public void No_more_fragments_must_be_under_way_than_the_window_allows()
    {
        _frames.SendFragments(Split(Frame("large", 50)), FrameLane.Append);
        Assert.Equal(["large/0", "large/1"], _sent);

        _frames.OnFragmentReceived();
        Assert.Equal(["large/0", "large/1", "large/2"], _sent);
        Assert.True(_frames.AreWaiting);

        for (int i = 0; i < 3; i++)
        {
            _frames.OnFragmentReceived();
        }

        Assert.Equal("large/4", _sent[^1]);
        Assert.False(_frames.AreWaiting);
    }

    [Fact]
    public void Only_frames_of_the_same_lane_must_wait_behind_fragments()
    {
        _frames.SendFragments(Split(Frame("large", 30)), FrameLane.Append);
        _frames.Send(Frame("entry", 5), FrameLane.Append);
        _frames.Send(Frame("answer", 6), FrameLane.Forward);
        _frames.Send(Frame("vote", 4), FrameLane.Free);
        Assert.Equal(["large/0", "large/1", "answer", "vote"], _sent);

        _frames.OnFragmentReceived();
        _frames.OnFragmentReceived();
        Assert.Equal(["large/0", "large/1", "answer", "vote", "large/2", "entry"], _sent);
    }

    [Fact]
    public void What_is_given_up_must_free_its_room_and_the_window()
    {
        ByteBudget room = new(limit: 1000);
        Assert.True(room.TryReserve(600));
        _frames.SendFragments(Split(Frame("user", 30)), FrameLane.Free, () => room.Release(600));
        Assert.False(room.TryReserve(600));

        _frames.Clear();
        Assert.True(room.TryReserve(600));
        _sent.Clear();
        _frames.SendFragments(Split(Frame("next", 20)), FrameLane.Append);
        Assert.Equal(["next/0", "next/1"], _sent);
    }

    private static PeerFrame Frame(string name, int length) => new(System.Text.Encoding.ASCII.GetBytes(name.PadRight(length)));

    private static string Text(PeerFrame frame) => System.Text.Encoding.ASCII.GetString(frame.Bytes.Span).Trim();

    private static IEnumerable<PeerFrame> Split(PeerFrame frame) =>
        Enumerable.Range(0, frame.Bytes.Length / MaxBytes).Select(i => Frame($"{Text(frame)}/{i}", 1));
}
