using System.Diagnostics;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Tests.Network.Frames;

/// <summary>What members tell each other of traces.</summary>
[Trait("Tier", "Quick")]
public sealed class TraceBodySpec
{
    private static readonly ActivityContext Context = new(
        ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded, traceState: null, isRemote: true);

    [Fact]
    public void Traces_must_come_back_as_they_were()
    {
        TracedWrite[] writes = [new(7, Context), new(ulong.MaxValue, Context)];
        Assert.True(TraceBody.TryDecode(BodyOf(writes), out TracedWrite[]? read, out string? error), error);
        Assert.Equal(writes, read);
    }

    [Fact]
    public void Bodies_that_hold_more_or_less_than_they_say_must_be_refused()
    {
        byte[] body = BodyOf([new(7, Context)]);
        for (int length = 0; length < body.Length; length++)
        {
            Assert.False(TraceBody.TryDecode(body.AsSpan(0, length), out _, out _));
        }

        Assert.False(TraceBody.TryDecode([.. body, 0], out _, out _));
        Assert.False(TraceBody.TryDecode([0xff, 0xff, 0xff, 0xff, .. body], out _, out _));
    }

    private static byte[] BodyOf(TracedWrite[] writes)
    {
        PeerFrame frame = TraceBody.Encode(writes, areEntries: true, new Term(2), new StreamId(3), new NodeId(1), new NodeId(2), default);
        Assert.True(PeerFrameHeader.TryRead(frame.Bytes, out _, out ReadOnlyMemory<byte> body, out string? error), error);
        return body.ToArray();
    }
}
