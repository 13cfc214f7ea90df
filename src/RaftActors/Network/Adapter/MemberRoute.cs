using System.Diagnostics;
using System.Text;
using Akka.Actor;
using Google.Protobuf;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Sends frames to one node. They go through Akka.Remote until it has chosen a connection, and from then on straight to that connection,
/// so they never wait for the application's serializers. Thread-safe.
/// </summary>
internal sealed class MemberRoute(IActorRef peer, FrameReceiver self)
{
    // Frames that are still in Akka.Remote's queue should not be overtaken. If the application keeps that queue from draining, one
    // reordering, which the protocol tolerates, is better than late heartbeats.
    private static readonly TimeSpan MaxDrainTime = TimeSpan.FromMilliseconds(250);

    private readonly byte[] _recipient = Encoding.UTF8.GetBytes(peer.Path.ToSerializationFormat());
    private readonly Lock _guard = new();
    private volatile Association? _direct;
    private Association? _chosen;
    private long _chosenAt;
    private PeerFrame? _lastThroughAkka;

    public void Send(PeerFrame frame)
    {
        if ((_direct is { IsClosed: false } open ? open : SwitchOrTell(frame)) is { } direct)
        {
            direct.Outbox.Send(frame, this);
        }
    }

    public ByteString Encode(PeerFrame frame) => EnvelopeOf(frame).ToPdu();

    public WireEnvelope EnvelopeOf(PeerFrame frame) =>
        new() { Recipient = _recipient, Sender = self.AsSender, Message = WireMessage.Of(frame) };

    /// <summary>Akka.Remote has written a message for this node to a connection.</summary>
    public void Written(Association association, WireMessage message)
    {
        lock (_guard)
        {
            if (!ReferenceEquals(_chosen, association))
            {
                (_chosen, _chosenAt, _direct) = (association, Stopwatch.GetTimestamp(), null);
            }

            if (_lastThroughAkka is { } last && message.IsPeerFrame && message.Bytes.SequenceEqual(last.Bytes.Span))
            {
                _lastThroughAkka = null;
            }
        }
    }

    private Association? SwitchOrTell(PeerFrame frame)
    {
        lock (_guard)
        {
            if (_chosen is { IsClosed: false } && (_lastThroughAkka is null || Stopwatch.GetElapsedTime(_chosenAt) > MaxDrainTime))
            {
                _lastThroughAkka = null;
                _direct = _chosen;
                return _chosen;
            }

            _lastThroughAkka = frame;
            peer.Tell(frame, self.Actor);
            return null;
        }
    }
}
