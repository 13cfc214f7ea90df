using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Remoting;
using WriteParts = System.Func<System.ReadOnlySpan<System.ReadOnlyMemory<byte>>, bool>;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Shares one connection between consensus and Akka.Remote. Both write straight through while the transport has room. When it has none,
/// they get equal shares in bytes, so neither can starve the other's heartbeats. Thread-safe.
/// </summary>
internal sealed class Outbox(AssociationHandle connection, long maxFrameBytes = 256L << 20)
{
    /// <summary>Beyond this, Akka.Remote is told to keep its messages in its own queue, where its heartbeats have priority.</summary>
    public const int MaxAkkaBytes = 256 << 10;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(1);

    // RaftActors' own transport has it, and then a frame need not be copied into its envelope.
    private readonly WriteParts? _writeParts = (connection as IServiceProvider)?.GetService(typeof(WriteParts)) as WriteParts;
    private readonly Lock _guard = new();
    private readonly Queue<(PeerFrame Frame, MemberRoute Route)> _frames = new();
    private readonly Queue<ByteString> _akka = new();
    private ByteString? _refused;
    private long _frameBytes;
    private long _akkaBytes;
    private long _consensusLead;
    private bool _isRetrying;
    private volatile bool _isClosed;

    /// <summary>Replication windows keep the queue short. A frame beyond its bound is dropped, and the protocol sends it again.</summary>
    public void Send(PeerFrame frame, MemberRoute route)
    {
        lock (_guard)
        {
            // The timer of the retries needs the thread pool. While that is exhausted, new frames keep the queue moving.
            Drain();
            if (_refused is null)
            {
                _refused = WriteOrEncode(frame, route);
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

    /// <summary>False if there is no room, as <see cref="AssociationHandle.Write"/> answers.</summary>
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

            _akka.Enqueue(pdu);
            _akkaBytes += pdu.Length;
            return true;
        }
    }

    public void Close() => _isClosed = true;

    /// <summary>Null if the frame was written. Otherwise its encoded form, for the next attempt.</summary>
    private ByteString? WriteOrEncode(PeerFrame frame, MemberRoute route)
    {
        if (_writeParts is null)
        {
            ByteString pdu = route.Encode(frame);
            return connection.Write(pdu) ? null : pdu;
        }

        (ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> after) = route.EnvelopeOf(frame).AroundMessage();
        return _writeParts([before, frame.Bytes, after]) ? null : route.Encode(frame);
    }

    // Akka's transport interface has no signal for "there is room again".
    private async Task RetryAsync()
    {
        do
        {
            await Task.Delay(RetryInterval, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        while (!TryDrain());
    }

    private bool TryDrain()
    {
        lock (_guard)
        {
            if (_isClosed)
            {
                _frames.Clear();
                _akka.Clear();
                return true;
            }

            Drain();
            _isRetrying = _refused is not null;
            return !_isRetrying;
        }
    }

    private void Drain()
    {
        while (_refused is not null && !_isClosed && connection.Write(_refused))
        {
            _refused = TakeNext();
        }
    }

    private ByteString? TakeNext()
    {
        if (_frames.Count == 0 || _akka.Count == 0)
        {
            _consensusLead = 0;
        }

        if (_consensusLead >= 0 && _akka.TryDequeue(out ByteString? pdu))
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
