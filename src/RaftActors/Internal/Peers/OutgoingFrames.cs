using RaftActors.Remoting;

namespace RaftActors.Internal.Peers;

/// <summary>
/// Frames on their way to one peer. A large one goes in fragments, only so many at a time: what the transport does not have yet cannot delay
/// a heartbeat. Frames of one lane keep their order, those of different lanes overtake each other.
/// </summary>
/// <param name="maxBytes">The largest frame that goes as a whole.</param>
/// <param name="maxInFlight">How many fragments may be under way.</param>
/// <param name="split">Makes fragments of a larger frame.</param>
/// <param name="transmit">Gives a frame to the transport.</param>
internal sealed class OutgoingFrames(
    int maxBytes, int maxInFlight, Func<PeerFrame, IEnumerable<PeerFrame>> split, Action<PeerFrame> transmit)
{
    private readonly Queue<Waiting> _waiting = new();
    private int _inFlight;

    /// <summary>Something waits until the peer has acknowledged fragments.</summary>
    public bool AreWaiting => _waiting.Count > 0;

    /// <summary>Sends a frame as soon as it is its turn.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="lane">What it must not overtake.</param>
    /// <param name="user">The message of the application that it carries: its room is free when the transport has it.</param>
    public void Send(PeerFrame frame, FrameLane lane, SendUserMessage? user = null)
    {
        bool isLarge = frame.Bytes.Length > maxBytes;
        if (!isLarge && !MustWait(lane))
        {
            transmit(frame);
            Release(user);
            return;
        }

        IEnumerable<PeerFrame> frames = isLarge ? split(frame) : [frame];
        _waiting.Enqueue(new Waiting(frames.GetEnumerator(), isLarge, lane, user));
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
            Release(waiting.User);
        }

        _inFlight = 0;
    }

    private void SendWaiting()
    {
        while (_inFlight < maxInFlight && _waiting.TryPeek(out Waiting? first))
        {
            if (!first.Frames.MoveNext())
            {
                Release(_waiting.Dequeue().User);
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

    private static void Release(SendUserMessage? user) => user?.Room.Release(user.Data.Length);

    /// <summary>Fragments of one frame, or one frame behind such.</summary>
    private sealed record Waiting(IEnumerator<PeerFrame> Frames, bool AreFragments, FrameLane Lane, SendUserMessage? User);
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
    /// lost.
    /// </summary>
    Forward,
}
