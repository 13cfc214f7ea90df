namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// How many fragments may be in flight on one link. Heartbeats and small calls wait behind them, so the window grows only while they do not
/// queue up there. A long link thus gets a large window, and a slow one a small window.
/// </summary>
/// <param name="min">It never shrinks below this.</param>
/// <param name="max">It never grows beyond this.</param>
internal sealed class FragmentWindow(int min, int max)
{
    /// <summary>The most that leave at once on an idle link, which may have become slower since it was last measured.</summary>
    public const int Burst = 8;

    /// <summary>Far below an election timeout and an attempt's, and above the jitter of a busy process.</summary>
    private static readonly TimeSpan MaxQueueing = TimeSpan.FromMilliseconds(100);

    private readonly Queue<(TimeSpan At, bool IsAlone)> _inFlight = new();
    private TimeSpan _unloadedRoundTrip;

    public int Size { get; private set; } = Math.Min(Math.Max(min, 2), max);

    public bool HasRoom => _inFlight.Count < Size;

    public void OnSent(TimeSpan now) => _inFlight.Enqueue((now, IsAlone: _inFlight.Count == 0));

    /// <param name="now">The time.</param>
    /// <param name="areWaiting">Further fragments wait for room in the window.</param>
    public void OnAcknowledged(TimeSpan now, bool areWaiting)
    {
        if (!_inFlight.TryDequeue(out (TimeSpan At, bool IsAlone) sent))
        {
            return;
        }

        TimeSpan roundTrip = now - sent.At;
        _unloadedRoundTrip = sent.IsAlone || roundTrip < _unloadedRoundTrip ? roundTrip : _unloadedRoundTrip;

        // A fragment that had none before it says nothing about queueing, so it only allows a second one.
        bool mayGrow = (!sent.IsAlone || Size == 1) && (areWaiting || Size < Burst);
        int change = roundTrip - _unloadedRoundTrip > MaxQueueing ? -1 : mayGrow ? 1 : 0;
        Size = Math.Min(Math.Max(Size + change, min), _inFlight.Count == 0 && !areWaiting ? Math.Min(max, Burst) : max);
    }

    /// <summary>Nothing is in flight any more.</summary>
    public void Clear()
    {
        _inFlight.Clear();
        Size = Math.Min(Size, Burst);
    }
}
