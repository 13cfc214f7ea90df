using System.Diagnostics;
using System.Text;
using Akka.Actor;
using Google.Protobuf;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Sends frames to one node. They go through Akka.Remote until it has chosen a connection, and from then on straight to that connection, so
/// that they never wait for the application's serializers. Thread-safe.
/// </summary>
/// <param name="peer">The other node's <c>/user/raft</c>, which receives the frames.</param>
/// <param name="self">This node's <c>/user/raft</c>, which is their sender.</param>
internal sealed class MemberRoute(IActorRef peer, FrameReceiver self)
{
    /// <summary>
    /// How long the switch to a newly chosen connection waits for frames that are still in Akka.Remote's queue, so as not to overtake them.
    /// If the application keeps that queue from draining, one reordering, which the protocol tolerates, is better than late heartbeats.
    /// </summary>
    private static readonly TimeSpan MaxDrainTime = TimeSpan.FromMilliseconds(250);

    /// <summary>The path of the peer's receiving actor in UTF-8, encoded once for the envelopes of all frames.</summary>
    private readonly byte[] _recipient = Encoding.UTF8.GetBytes(peer.Path.ToSerializationFormat());

    /// <summary>Guards the switch from Akka.Remote to a connection. A send on an open direct connection does not take it.</summary>
    private readonly Lock _guard = new();

    /// <summary>
    /// The connection to which frames are written directly, past Akka.Remote. While it is null or closed, they go through Akka.Remote.
    /// </summary>
    private volatile Association? _direct;

    /// <summary>
    /// The connection on which Akka.Remote last wrote to this node. It becomes <see cref="_direct"/> once the frames in Akka.Remote's queue
    /// have drained.
    /// </summary>
    private Association? _chosen;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which <see cref="_chosen"/> last changed. The wait for Akka.Remote's queue counts from it.
    /// </summary>
    private long _chosenAt;

    /// <summary>
    /// The last frame that was given to Akka.Remote, until that has written it. Null means that a direct write overtakes no frame.
    /// </summary>
    private PeerFrame? _lastThroughAkka;

    /// <summary>
    /// Sends a frame to the node without blocking: straight to the connection if there is an open direct one, and otherwise through
    /// Akka.Remote.
    /// </summary>
    public void Send(PeerFrame frame)
    {
        Association? direct = _direct;
        if (direct is not { IsClosed: false })
        {
            direct = SwitchOrSendThroughAkka(frame);
        }

        direct?.Outbox.Send(frame, this);
    }

    /// <summary>Copies a frame into the envelope that Akka.Remote would send to this node, ready to be written to a connection.</summary>
    public ByteString Encode(PeerFrame frame) => EnvelopeOf(frame).ToPdu();

    /// <summary>
    /// Returns Akka.Remote's envelope for a frame from this node's receiving actor to the peer's. The frame is not copied.
    /// </summary>
    public WireEnvelope EnvelopeOf(PeerFrame frame) =>
        new() { Recipient = _recipient, Sender = self.AsSender, Message = WireMessage.Of(frame) };

    /// <summary>
    /// Notes that Akka.Remote has written a message for this node to a connection. That shows which connection it has chosen, and whether
    /// the last frame that it was given has left its queue.
    /// </summary>
    public void OnAkkaWrote(Association association, WireMessage message)
    {
        lock (_guard)
        {
            if (!ReferenceEquals(_chosen, association))
            {
                _chosenAt = Stopwatch.GetTimestamp();
                _chosen = association;
                _direct = null;
            }

            if (_lastThroughAkka is { } last && message.IsPeerFrame && message.Bytes.SequenceEqual(last.Bytes.Span))
            {
                _lastThroughAkka = null;
            }
        }
    }

    /// <summary>
    /// Switches to direct writes if Akka.Remote has chosen an open connection, and its queue has drained or has taken too long. Otherwise
    /// it sends the frame through Akka.Remote.
    /// </summary>
    /// <returns>The connection to which the caller has to write the frame; null if the frame has been sent.</returns>
    private Association? SwitchOrSendThroughAkka(PeerFrame frame)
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
