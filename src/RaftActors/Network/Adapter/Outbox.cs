using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Remoting;
using WriteParts = System.Func<System.ReadOnlySpan<System.ReadOnlyMemory<byte>>, bool>;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Shares one connection between consensus frames and Akka.Remote's PDUs (its encoded messages). Both are written straight through while
/// the transport accepts them. When it is full, they are queued, and get equal shares in bytes, so neither can starve the other's
/// heartbeats. Thread-safe.
/// </summary>
/// <param name="connection">The transport's connection.</param>
/// <param name="maxFrameBytes">The bytes of queued frames from which further frames are dropped.</param>
internal sealed class Outbox(AssociationHandle connection, long maxFrameBytes = 256L << 20)
{
    /// <summary>
    /// The bytes of Akka.Remote's messages that may wait here. Beyond this, it is told to keep them in its own queue, where its heartbeats
    /// have priority.
    /// </summary>
    public const int MaxAkkaBytes = 256 << 10;

    /// <summary>The pause between attempts to write to a connection that is full.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// Writes a payload that consists of several parts, so that a frame need not be copied into its envelope. Null unless the connection is
    /// of RaftActors' own transport.
    /// </summary>
    private readonly WriteParts? _writeParts = (connection as IServiceProvider)?.GetService(typeof(WriteParts)) as WriteParts;

    /// <summary>Guards the queues. It is also held while writing to the connection, which keeps the order.</summary>
    private readonly Lock _guard = new();

    /// <summary>
    /// The consensus frames that wait while the connection is full, each with the route that will put it into its envelope.
    /// </summary>
    private readonly Queue<(PeerFrame Frame, MemberRoute Route)> _frames = new();

    /// <summary>Akka.Remote's encoded messages that wait while the connection is full, oldest first.</summary>
    private readonly Queue<ByteString> _akkaPdus = new();

    /// <summary>
    /// The encoded message that the full connection has refused, which is written next. While it is set, all later ones are queued. Null
    /// means that nothing waits.
    /// </summary>
    private ByteString? _refused;

    /// <summary>The total size of the consensus frames in <see cref="_frames"/>, which is bounded by dropping new ones.</summary>
    private long _frameBytes;

    /// <summary>The total size of the messages in <see cref="_akkaPdus"/>, which is bounded by <see cref="MaxAkkaBytes"/>.</summary>
    private long _akkaBytes;

    /// <summary>
    /// How many more bytes consensus has sent than Akka.Remote since both have had a queue; negative if it has sent fewer. The side that is
    /// behind goes next.
    /// </summary>
    private long _consensusLead;

    /// <summary>True while <see cref="RetryAsync"/> is running, so that only one such loop is started.</summary>
    private bool _isRetrying;

    /// <summary>True once the connection has ended. Queued messages are then dropped instead of retried.</summary>
    private volatile bool _isClosed;

    /// <summary>
    /// Writes a consensus frame, or queues it while the connection is full. Replication windows keep that queue short. If it is at its
    /// limit all the same, the frame is dropped, and the protocol sends it again.
    /// </summary>
    public void Send(PeerFrame frame, MemberRoute route)
    {
        lock (_guard)
        {
            // The timer of the retries needs the thread pool. While that is exhausted, new frames keep the queue moving.
            Drain();
            if (_refused is null)
            {
                _refused = WriteFrame(frame, route);
                if (_refused is not null && !_isRetrying)
                {
                    _isRetrying = true;
                    _ = RetryAsync();
                }
            }
            else if (_frameBytes < maxFrameBytes && !_isClosed)
            {
                _frames.Enqueue((frame, route));
                _frameBytes += frame.Bytes.Length;
            }
        }
    }

    /// <summary>
    /// Writes an encoded message of Akka.Remote, or queues it if others are already waiting. False means that it was not taken, as with
    /// <see cref="AssociationHandle.Write"/>, and the caller may offer it again later.
    /// </summary>
    public bool Write(ByteString pdu)
    {
        lock (_guard)
        {
            if (_refused is null)
            {
                return connection.Write(pdu);
            }

            if (_akkaBytes >= MaxAkkaBytes)
            {
                return false;
            }

            _akkaPdus.Enqueue(pdu);
            _akkaBytes += pdu.Length;
            return true;
        }
    }

    /// <summary>Marks the connection as ended, so that the retries stop and drop what is queued.</summary>
    public void Close() => _isClosed = true;

    /// <summary>Tries to write a frame in its envelope to the connection, without a copy if the transport takes parts.</summary>
    /// <returns>Null if the frame was written. If the connection has refused it, its encoded form for the next attempt.</returns>
    private ByteString? WriteFrame(PeerFrame frame, MemberRoute route)
    {
        if (_writeParts is null)
        {
            ByteString pdu = route.Encode(frame);
            return connection.Write(pdu) ? null : pdu;
        }

        (ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> after) = route.EnvelopeOf(frame).AroundMessage();
        return _writeParts([before, frame.Bytes, after]) ? null : route.Encode(frame);
    }

    /// <summary>
    /// Retries the queued writes at short intervals, until all are written or the connection is closed. It polls, because Akka's transport
    /// interface does not signal when a full connection has space again.
    /// </summary>
    private async Task RetryAsync()
    {
        do
        {
            await Task.Delay(RetryInterval, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        while (!TryDrain());
    }

    /// <summary>Makes one attempt to write the queued messages, or drops them if the connection is closed.</summary>
    /// <returns>True if nothing waits any more, so that the retries can end.</returns>
    private bool TryDrain()
    {
        lock (_guard)
        {
            if (_isClosed)
            {
                _frames.Clear();
                _akkaPdus.Clear();
                return true;
            }

            Drain();
            _isRetrying = _refused is not null;
            return !_isRetrying;
        }
    }

    /// <summary>
    /// Writes the refused message and then the queued ones, until none is left or the connection refuses again. The caller holds the lock.
    /// </summary>
    private void Drain()
    {
        while (_refused is not null && !_isClosed && connection.Write(_refused))
        {
            _refused = TakeNext();
        }
    }

    /// <summary>
    /// Dequeues the next message to write, in encoded form; null if none waits. If both consensus and Akka.Remote have some, the side that
    /// has sent fewer bytes goes first.
    /// </summary>
    private ByteString? TakeNext()
    {
        if (_frames.Count == 0 || _akkaPdus.Count == 0)
        {
            _consensusLead = 0;
        }

        if (_consensusLead >= 0 && _akkaPdus.TryDequeue(out ByteString? pdu))
        {
            _akkaBytes -= pdu.Length;
            _consensusLead -= pdu.Length;
            return pdu;
        }

        if (!_frames.TryDequeue(out (PeerFrame Frame, MemberRoute Route) next))
        {
            return null;
        }

        _frameBytes -= next.Frame.Bytes.Length;
        _consensusLead += next.Frame.Bytes.Length;
        return next.Route.Encode(next.Frame);
    }
}
