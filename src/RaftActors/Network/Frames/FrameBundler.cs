using Akka.Dispatch;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// What all streams send to one node, in order. Akka.Remote spends more on a message than consensus does on a vote or a heartbeat, so small
/// frames go together. They wait for no timer, only for the work that is queued already: the higher the load, the larger the bundles.
/// Thread-safe.
/// </summary>
/// <param name="maxFrameBytes">The largest frame on the wire.</param>
/// <param name="transmit">Gives a frame to the transport, without blocking.</param>
/// <param name="tryDefer">Has work done behind what is queued; false when that is not possible.</param>
internal sealed class FrameBundler(int maxFrameBytes, Action<PeerFrame> transmit, Func<IRunnable, bool> tryDefer) : IRunnable
{
    /// <summary>The largest bundle: larger ones would save next to nothing more.</summary>
    public const int MaxBytes = 32 * 1024;

    private readonly int _room = Math.Min(maxFrameBytes, MaxBytes) - PeerFrameHeader.Size;
    private readonly Lock _guard = new();
    private readonly List<PeerFrame> _waiting = [];
    private int _bytes;
    private bool _isOn;
    private bool _isDeferred;

    /// <summary>Off, as in the beginning, each frame goes alone and at once.</summary>
    public void Switch(bool on)
    {
        lock (_guard)
        {
            _isOn = on;
            Flush();
        }
    }

    public void Send(PeerFrame frame)
    {
        int size = BundleBody.SizeOf(frame);
        lock (_guard)
        {
            if (!_isOn || size > _room / 2 || HeartbeatBody.IsHeartbeat(frame.Bytes.Span))
            {
                Flush();
                transmit(frame);
                return;
            }

            if (_bytes + size > _room)
            {
                Flush();
            }

            _waiting.Add(frame);
            _bytes += size;
            _isDeferred = _isDeferred || tryDefer(this);
            if (!_isDeferred)
            {
                Flush();
            }
        }
    }

    /// <summary>What was queued before the first frame has had its turn.</summary>
    public void Run()
    {
        lock (_guard)
        {
            _isDeferred = false;
            Flush();
        }
    }

    public void Execute() => Run();

    private void Flush()
    {
        if (_isOn && _waiting.Count > 1)
        {
            transmit(BundleBody.Encode(_waiting));
        }
        else
        {
            _waiting.ForEach(transmit);
        }

        _waiting.Clear();
        _bytes = 0;
    }
}
