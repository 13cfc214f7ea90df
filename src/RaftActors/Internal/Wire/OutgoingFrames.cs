namespace RaftActors.Internal.Wire;

/// <summary>
/// Frames on their way to one peer. A large one goes in fragments, only so many at a time: what the transport does not have yet cannot
/// delay a heartbeat. Frames of one lane keep their order, those of different lanes overtake each other.
/// </summary>
/// <param name="maxInFlight">How many fragments may be under way.</param>
/// <param name="transmit">Gives a frame to the transport.</param>
internal sealed class OutgoingFrames<TFrame>(int maxInFlight, Action<TFrame> transmit)
{
    private readonly Queue<Waiting> _waiting = new();
    private int _inFlight;

    public int MaxInFlight { get; set; } = maxInFlight;

    /// <summary>Something waits until the peer has acknowledged fragments.</summary>
    public bool AreWaiting => _waiting.Count > 0;

    /// <summary>Sends a whole frame as soon as it is its turn. True if that is now.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="lane">What it must not overtake.</param>
    /// <param name="onDone">Called when the transport has it, or it is given up.</param>
    public bool Send(TFrame frame, FrameLane lane, Action? onDone = null)
    {
        if (MustWait(lane))
        {
            _waiting.Enqueue(new Waiting(Enumerable.Repeat(frame, 1).GetEnumerator(), AreFragments: false, lane, onDone));
            return false;
        }

        transmit(frame);
        onDone?.Invoke();
        return true;
    }

    /// <summary>The same for the fragments of a large frame. They are enumerated as the window opens.</summary>
    public void SendFragments(IEnumerable<TFrame> fragments, FrameLane lane, Action? onDone = null)
    {
        _waiting.Enqueue(new Waiting(fragments.GetEnumerator(), AreFragments: true, lane, onDone));
        SendWaiting();
    }

    /// <summary>The peer has acknowledged a fragment: the next may go.</summary>
    public void OnFragmentReceived()
    {
        _inFlight = Math.Max(0, _inFlight - 1);
        SendWaiting();
    }

    /// <summary>What waits is given up, and nothing is under way any more.</summary>
    public void Clear()
    {
        while (_waiting.TryDequeue(out Waiting? waiting))
        {
            waiting.OnDone?.Invoke();
        }

        _inFlight = 0;
    }

    private void SendWaiting()
    {
        while (_inFlight < MaxInFlight && _waiting.TryPeek(out Waiting? first))
        {
            if (!first.Frames.MoveNext())
            {
                _waiting.Dequeue().OnDone?.Invoke();
                continue;
            }

            transmit(first.Frames.Current);
            _inFlight += first.AreFragments ? 1 : 0;
        }
    }

    private bool MustWait(FrameLane lane)
    {
        if (lane != FrameLane.Free)
        {
            foreach (Waiting waiting in _waiting)
            {
                if (waiting.Lane == lane)
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Fragments of one frame, or one frame behind such.</summary>
    private sealed record Waiting(IEnumerator<TFrame> Frames, bool AreFragments, FrameLane Lane, Action? OnDone);
}

/// <summary>What a frame must not overtake.</summary>
internal enum FrameLane
{
    /// <summary>Whatever needs no order, heartbeats too: they speak only of what the peer is known to have.</summary>
    Free,

    /// <summary>Entries must not overtake the entries before them.</summary>
    Append,

    /// <summary>
    /// Forwarded proposals, their answers, and questions about them: in order, or what is still on its way in fragments would be taken for
    /// lost. Also the requests of a client.
    /// </summary>
    Forward,
}
