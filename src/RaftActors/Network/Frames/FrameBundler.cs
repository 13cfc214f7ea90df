using Akka.Dispatch;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Combines the small frames that all streams send to one node into bundles, in order. Akka.Remote spends more on a message than consensus
/// does on a vote or a heartbeat. Frames wait for no timer, only for the work that is already queued, so bundles grow with the load.
/// Thread-safe.
/// </summary>
/// <param name="maxFrameBytes">The largest frame on the wire.</param>
/// <param name="transmit">Gives a frame to the transport, without blocking.</param>
/// <param name="tryDefer">Schedules work after what is already queued; returns false if the calling thread cannot do that.</param>
internal sealed class FrameBundler(int maxFrameBytes, Action<PeerFrame> transmit, Func<IRunnable, bool> tryDefer) : IRunnable
{
    /// <summary>The size in bytes of the largest bundle. Larger ones would save next to nothing more.</summary>
    public const int MaxBytes = 32 * 1024;

    /// <summary>
    /// The most bytes that the frames of one bundle may take, with their length prefixes: the size limit less the bundle's header.
    /// </summary>
    private readonly int _maxBodyBytes = Math.Min(maxFrameBytes, MaxBytes) - PeerFrameHeader.Size;

    /// <summary>Guards the waiting frames and the flags. It is also held while transmitting, which keeps the frames in order.</summary>
    private readonly Lock _guard = new();

    /// <summary>The frames that are collected for the next bundle, in the order in which they were sent.</summary>
    private readonly List<PeerFrame> _waiting = [];

    /// <summary>The bytes that the waiting frames take in a bundle, with their length prefixes.</summary>
    private int _waitingBytes;

    /// <summary>
    /// True while frames may be bundled: the node shares several streams with this one, and has shown that it reads bundles.
    /// </summary>
    private bool _isEnabled;

    /// <summary>True while a deferred call of <see cref="Run"/> is pending, which will transmit the waiting frames.</summary>
    private bool _isFlushScheduled;

    /// <summary>
    /// Turns bundling on or off, and transmits the waiting frames. While it is off, as at first, each frame goes alone and at once.
    /// </summary>
    public void SetEnabled(bool isEnabled)
    {
        lock (_guard)
        {
            _isEnabled = isEnabled;
            Flush();
        }
    }

    /// <summary>
    /// Adds a frame to the next bundle, which is transmitted after the work that is already queued, or at once if it cannot be deferred. A
    /// large frame or a node heartbeat goes alone and at once, after the waiting frames.
    /// </summary>
    public void Send(PeerFrame frame)
    {
        int size = BundleBody.SizeOf(frame);
        lock (_guard)
        {
            bool isLarge = size > _maxBodyBytes / 2;
            if (!_isEnabled || isLarge || HeartbeatBody.IsHeartbeat(frame.Bytes.Span))
            {
                Flush();
                transmit(frame);
                return;
            }

            if (_waitingBytes + size > _maxBodyBytes)
            {
                Flush();
            }

            _waiting.Add(frame);
            _waitingBytes += size;
            if (_isFlushScheduled)
            {
                return;
            }

            _isFlushScheduled = tryDefer(this);
            if (!_isFlushScheduled)
            {
                Flush();
            }
        }
    }

    /// <summary>
    /// Transmits the waiting frames. The scheduler calls it once the work that was queued before the first of them has run, and has had the
    /// chance to add its own frames.
    /// </summary>
    public void Run()
    {
        lock (_guard)
        {
            _isFlushScheduled = false;
            Flush();
        }
    }

    /// <summary>
    /// Transmits the waiting frames, like <see cref="Run"/>. <see cref="IRunnable"/> requires it, for execution as a thread pool work item.
    /// </summary>
    public void Execute() => Run();

    /// <summary>
    /// Transmits the waiting frames: as one bundle if there are several and bundling is on, otherwise one by one. The caller holds the
    /// lock.
    /// </summary>
    private void Flush()
    {
        if (_isEnabled && _waiting.Count > 1)
        {
            transmit(BundleBody.Encode(_waiting));
        }
        else
        {
            _waiting.ForEach(transmit);
        }

        _waiting.Clear();
        _waitingBytes = 0;
    }
}
