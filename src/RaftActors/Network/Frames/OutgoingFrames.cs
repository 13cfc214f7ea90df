namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Frames on their way to one peer. A large one goes in fragments, only so many at a time: what the transport does not have yet cannot
/// delay a heartbeat. Frames of one lane keep their order, those of different lanes overtake each other.
/// </summary>
/// <param name="window">How many fragments may be under way.</param>
/// <param name="transmit">Gives a frame to the transport.</param>
/// <param name="now">The time.</param>
/// <param name="maxUnfinished">How many frames the peer puts together at once.</param>
internal sealed class OutgoingFrames<TFrame>(FragmentWindow window, Action<TFrame> transmit, Func<TimeSpan> now, int maxUnfinished = 1)
{
    public const int SizeClasses = 4;

    private const int SmallBytes = 128 << 10, MediumBytes = 1 << 20, LargeBytes = 8 << 20;

    // They take turns, a fragment at a time. The first also has all lanes but FrameLane.BySize.
    private readonly Queue<Waiting>[] _queues =
        [.. Enumerable.Range(0, Math.Min(maxUnfinished, SizeClasses)).Select(static _ => new Queue<Waiting>())];

    private int _turn;

    /// <summary>Something waits until the peer has acknowledged fragments.</summary>
    public bool AreWaiting => Array.Exists(_queues, static queue => queue.Count > 0);

    /// <summary>Sends a whole frame as soon as it is its turn. True if that is now.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="lane">What it must not overtake.</param>
    /// <param name="onDone">Called when the transport has it, or it is given up.</param>
    public bool Send(TFrame frame, FrameLane lane, Action? onDone = null)
    {
        if (MustWait(lane))
        {
            _queues[0].Enqueue(new Waiting(Enumerable.Repeat(frame, 1).GetEnumerator(), AreFragments: false, lane, onDone));
            return false;
        }

        transmit(frame);
        onDone?.Invoke();
        return true;
    }

    /// <summary>The same for the fragments of a large frame. They are enumerated as the window opens.</summary>
    public void SendFragments(IEnumerable<TFrame> fragments, FrameLane lane, Action? onDone = null, int bytes = 0)
    {
        int sizeClass = lane != FrameLane.BySize || bytes <= SmallBytes ? 0 : bytes <= MediumBytes ? 1 : bytes <= LargeBytes ? 2 : 3;
        _queues[Math.Min(sizeClass, _queues.Length - 1)].Enqueue(new Waiting(fragments.GetEnumerator(), AreFragments: true, lane, onDone));
        SendWaiting();
    }

    /// <summary>The peer has acknowledged a fragment: the next may go.</summary>
    public void OnFragmentReceived()
    {
        window.OnAcknowledged(now(), AreWaiting);
        SendWaiting();
    }

    /// <summary>What waits is given up, and nothing is under way any more.</summary>
    public void Clear()
    {
        foreach (Queue<Waiting> queue in _queues)
        {
            while (queue.Count > 0)
            {
                queue.Dequeue().OnDone?.Invoke();
            }
        }

        window.Clear();
    }

    private void SendWaiting()
    {
        for (; window.HasRoom && AreWaiting; _turn = (_turn + 1) % _queues.Length)
        {
            SendUpToFragment(_queues[_turn]);
        }
    }

    private void SendUpToFragment(Queue<Waiting> queue)
    {
        while (queue.TryPeek(out Waiting? first))
        {
            if (!first.Frames.MoveNext())
            {
                queue.Dequeue().OnDone?.Invoke();
                continue;
            }

            transmit(first.Frames.Current);
            if (first.AreFragments)
            {
                window.OnSent(now());
                return;
            }
        }
    }

    private bool MustWait(FrameLane lane)
    {
        if (lane is FrameLane.Append or FrameLane.Forward)
        {
            foreach (Waiting waiting in _queues[0])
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

    /// <summary>
    /// A caller's payload that needs no order. It waits only for those of a similar size, so one of 100 MB does not use up the timeouts of
    /// all others.
    /// </summary>
    BySize,

    /// <summary>Entries must not overtake the entries before them.</summary>
    Append,

    /// <summary>
    /// Forwarded proposals, their answers, and questions about them: in order, or what is still on its way in fragments would be taken for
    /// lost. Also the requests of a client.
    /// </summary>
    Forward,
}
