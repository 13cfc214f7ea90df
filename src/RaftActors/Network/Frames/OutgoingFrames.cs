namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Orders and paces the frames to one peer. A large frame is sent in fragments, only a window of them at a time, because what the transport
/// does not have yet cannot delay a heartbeat. Frames of an ordered <see cref="FrameLane"/> keep their order, while others may overtake
/// them.
/// </summary>
/// <param name="window">Limits how many fragments may be unacknowledged.</param>
/// <param name="transmit">Gives a frame to the transport.</param>
/// <param name="now">The clock with which the window measures round trips.</param>
/// <param name="maxUnfinished">How many fragmented frames the peer can reassemble at the same time.</param>
internal sealed class OutgoingFrames<TFrame>(FragmentWindow window, Action<TFrame> transmit, Func<TimeSpan> now, int maxUnfinished = 1)
{
    /// <summary>
    /// The number of size classes into which the payloads of <see cref="FrameLane.BySize"/> are sorted, so that small ones do not wait
    /// behind large ones.
    /// </summary>
    public const int SizeClasses = 4;

    /// <summary>The largest payload, in bytes, of the first size class. Each class has its own queue of fragments.</summary>
    private const int SmallBytes = 128 << 10;

    /// <summary>The largest payload, in bytes, of the second size class. Each class has its own queue of fragments.</summary>
    private const int MediumBytes = 1 << 20;

    /// <summary>The largest payload, in bytes, of the third size class. Larger ones share the last queue of fragments.</summary>
    private const int LargeBytes = 8 << 20;

    /// <summary>
    /// The waiting frames, in one queue for each size class. The queues take turns, a fragment at a time. The first also holds the frames
    /// of all lanes but <see cref="FrameLane.BySize"/>.
    /// </summary>
    private readonly Queue<QueuedFrames>[] _queues =
        [.. Enumerable.Range(0, Math.Min(maxUnfinished, SizeClasses)).Select(static _ => new Queue<QueuedFrames>())];

    /// <summary>The index of the queue that sends the next fragment, in round-robin order.</summary>
    private int _turn;

    /// <summary>True if frames or fragments are queued, which wait for the peer to acknowledge earlier fragments.</summary>
    public bool AreWaiting => Array.Exists(_queues, static queue => queue.Count > 0);

    /// <summary>Transmits a frame that needs no fragments, or queues it if earlier frames of its ordered lane are still waiting.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="lane">Says which earlier frames it must not overtake.</param>
    /// <param name="onDone">Called when the transport has the frame, or it is dropped.</param>
    /// <returns>True if the frame was transmitted at once, false if it is queued.</returns>
    public bool Send(TFrame frame, FrameLane lane, Action? onDone = null)
    {
        if (MustWait(lane))
        {
            _queues[0].Enqueue(new QueuedFrames(Enumerable.Repeat(frame, 1).GetEnumerator(), AreFragments: false, lane, onDone));
            return false;
        }

        transmit(frame);
        onDone?.Invoke();
        return true;
    }

    /// <summary>
    /// Queues the fragments of a large frame, and sends as many as the window allows. They are enumerated only as they are sent.
    /// <paramref name="bytes"/>, the frame's size, selects the queue in lane <see cref="FrameLane.BySize"/>.
    /// </summary>
    public void SendFragments(IEnumerable<TFrame> fragments, FrameLane lane, Action? onDone = null, int bytes = 0)
    {
        int sizeClass = lane == FrameLane.BySize ? SizeClassOf(bytes) : 0;
        Queue<QueuedFrames> queue = _queues[Math.Min(sizeClass, _queues.Length - 1)];
        queue.Enqueue(new QueuedFrames(fragments.GetEnumerator(), AreFragments: true, lane, onDone));
        SendWaiting();
    }

    /// <summary>Handles the peer's acknowledgement of a fragment, which frees space in the window for further ones.</summary>
    public void OnFragmentReceived()
    {
        window.OnAcknowledged(now(), AreWaiting);
        SendWaiting();
    }

    /// <summary>Drops all queued frames, calling their callbacks, and forgets the unacknowledged fragments.</summary>
    public void Clear()
    {
        foreach (Queue<QueuedFrames> queue in _queues)
        {
            while (queue.Count > 0)
            {
                queue.Dequeue().OnDone?.Invoke();
            }
        }

        window.Clear();
    }

    /// <summary>Returns the size class of a payload of this many bytes, from 0 for the smallest to 3.</summary>
    private static int SizeClassOf(int bytes) => bytes switch
    {
        <= SmallBytes => 0,
        <= MediumBytes => 1,
        <= LargeBytes => 2,
        _ => 3,
    };

    /// <summary>Sends queued frames while the window has space, one fragment from each queue in turn.</summary>
    private void SendWaiting()
    {
        while (window.HasRoom && AreWaiting)
        {
            SendThroughNextFragment(_queues[_turn]);
            _turn = (_turn + 1) % _queues.Length;
        }
    }

    /// <summary>
    /// Transmits a queue's frames up to and including its next fragment, and removes the items that are finished. Whole frames do not count
    /// against the window.
    /// </summary>
    private void SendThroughNextFragment(Queue<QueuedFrames> queue)
    {
        while (queue.TryPeek(out QueuedFrames? first))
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

    /// <summary>
    /// Returns whether a new frame of this lane has to be queued: the lane is ordered, and one of its earlier frames is still waiting.
    /// </summary>
    private bool MustWait(FrameLane lane)
    {
        if (lane is FrameLane.Append or FrameLane.Forward)
        {
            foreach (QueuedFrames waiting in _queues[0])
            {
                if (waiting.Lane == lane)
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// An item of a queue: the remaining fragments of one large frame, or one whole frame that must not overtake such fragments.
    /// </summary>
    private sealed record QueuedFrames(IEnumerator<TFrame> Frames, bool AreFragments, FrameLane Lane, Action? OnDone);
}

/// <summary>Says which earlier frames to the same peer a frame must not overtake while those are sent in fragments.</summary>
internal enum FrameLane
{
    /// <summary>Frames that need no order. That includes heartbeats, which refer only to entries that the peer is known to have.</summary>
    Free,

    /// <summary>
    /// A caller's payload that needs no order. It waits only for those of a similar size, so one of 100 MB does not use up the timeouts of
    /// all others.
    /// </summary>
    BySize,

    /// <summary>Appends with entries, which must not overtake earlier entries.</summary>
    Append,

    /// <summary>
    /// Forwarded proposals, their answers and inquiries about them, and the requests of a client. They keep their order, or one that is
    /// still being sent in fragments would be considered lost.
    /// </summary>
    Forward,
}
