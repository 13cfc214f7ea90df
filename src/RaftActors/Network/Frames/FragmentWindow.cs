namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// The congestion window that limits how many fragments are in flight on one link. Heartbeats and small calls wait behind fragments, so the
/// window grows only while those do not queue up. A link with a long delay thus gets a large window, and one with little bandwidth a small
/// one.
/// </summary>
/// <param name="min">The smallest size of the window, in fragments.</param>
/// <param name="max">The largest size of the window, in fragments.</param>
internal sealed class FragmentWindow(int min, int max)
{
    /// <summary>
    /// The most fragments that are sent at once on an idle link, which may have become slower since it was last measured.
    /// </summary>
    public const int Burst = 8;

    /// <summary>
    /// The window shrinks when a fragment's round trip exceeds the unloaded one by this much. That is far below the timeouts of elections
    /// and attempts, and above the jitter of a busy process.
    /// </summary>
    private static readonly TimeSpan MaxQueueing = TimeSpan.FromMilliseconds(100);

    /// <summary>The unacknowledged fragments, oldest first: when each was sent, and whether no other was in flight then.</summary>
    private readonly Queue<(TimeSpan At, bool IsAlone)> _inFlight = new();

    /// <summary>The link's round trip without queueing: that of the last fragment that was sent alone, or any shorter one since.</summary>
    private TimeSpan _unloadedRoundTrip;

    /// <summary>How many fragments may be unacknowledged at once. It starts at 2, within the limits.</summary>
    public int Size { get; private set; } = Math.Min(Math.Max(min, 2), max);

    /// <summary>True if another fragment may be sent now.</summary>
    public bool HasRoom => _inFlight.Count < Size;

    /// <summary>Records that a fragment was sent, to count it as in flight and to measure its round trip.</summary>
    public void OnSent(TimeSpan now) => _inFlight.Enqueue((now, IsAlone: _inFlight.Count == 0));

    /// <summary>
    /// Records the acknowledgement of the oldest fragment in flight. The window shrinks by one if its round trip shows queueing, and may
    /// otherwise grow by one. On a link that is now idle, it is cut to <see cref="Burst"/>.
    /// </summary>
    /// <param name="now">The time.</param>
    /// <param name="areWaiting">True if further fragments wait to be sent.</param>
    public void OnAcknowledged(TimeSpan now, bool areWaiting)
    {
        if (!_inFlight.TryDequeue(out (TimeSpan At, bool IsAlone) sent))
        {
            return;
        }

        TimeSpan roundTrip = now - sent.At;
        if (sent.IsAlone || roundTrip < _unloadedRoundTrip)
        {
            _unloadedRoundTrip = roundTrip;
        }

        // A fragment that had none before it says nothing about queueing, so it only allows a second one.
        bool mayGrow = (!sent.IsAlone || Size == 1) && (areWaiting || Size < Burst);
        int size = Size;
        if (roundTrip - _unloadedRoundTrip > MaxQueueing)
        {
            size--;
        }
        else if (mayGrow)
        {
            size++;
        }

        bool isIdle = _inFlight.Count == 0 && !areWaiting;
        int limit = isIdle ? Math.Min(max, Burst) : max;
        Size = Math.Min(Math.Max(size, min), limit);
    }

    /// <summary>
    /// Forgets the fragments in flight, whose acknowledgements will not come, and cuts the window to <see cref="Burst"/> as on an idle
    /// link.
    /// </summary>
    public void Clear()
    {
        _inFlight.Clear();
        Size = Math.Min(Size, Burst);
    }
}
