namespace RaftActors.Protocol;

/// <summary>
/// The appends to one peer that are not acknowledged yet, bounded by count and by bytes (thesis section 10.2.1, pipelining).
/// </summary>
internal sealed class InFlightWindow
{
    /// <summary>
    /// The smoothing of the moving average of a peer's time to acknowledge an append: each sample moves the average by the difference
    /// divided by this number.
    /// </summary>
    private const int SmoothingDivisor = 8;

    /// <summary>The most appends that may be in flight to the peer.</summary>
    private readonly int _maxCount;

    /// <summary>The bytes of entries in flight at which no further append is sent.</summary>
    private readonly long _maxBytes;

    /// <summary>The appends in flight, oldest first: the last index, the bytes of entries and the send time of each.</summary>
    private readonly Queue<(LogIndex Last, long Bytes, TimeSpan At)> _sent = new();

    /// <summary>Creates an empty window that limits the unacknowledged appends to one peer by their number and their bytes.</summary>
    public InFlightWindow(int maxCount, long maxBytes)
    {
        _maxCount = maxCount;
        _maxBytes = maxBytes;
    }

    /// <summary>The number of appends in flight.</summary>
    public int Count => _sent.Count;

    /// <summary>The size in bytes of the entries in flight.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// When the oldest unacknowledged append was sent; null if there is none. The leader uses it to notice an overdue answer.
    /// </summary>
    public TimeSpan? OldestAt => _sent.TryPeek(out (LogIndex Last, long Bytes, TimeSpan At) oldest) ? oldest.At : null;

    /// <summary>
    /// The moving average of the time from sending an append to its acknowledgement, which includes the peer's disk; zero until the first
    /// one.
    /// </summary>
    public TimeSpan AnswerTime { get; private set; }

    /// <summary>
    /// How long the latest acknowledged append took. It shows at once that a disk has become slow; the average takes many appends for that.
    /// </summary>
    public TimeSpan LatestAnswerTime { get; private set; }

    /// <summary>
    /// When the peer last acknowledged an append. If that is long ago, its average answer time is too old to judge its disk by.
    /// </summary>
    public TimeSpan AnsweredAt { get; private set; }

    /// <summary>
    /// True if one more append may be sent. That append may exceed the byte limit: its size is not known before it is built, and a single
    /// batch that is larger than the window must get through too.
    /// </summary>
    public bool HasRoom => _sent.Count < _maxCount && Bytes < _maxBytes;

    /// <summary>Records an append that was sent and ends at index <paramref name="last"/>. The window must have room.</summary>
    public void Add(LogIndex last, long bytes, TimeSpan now)
    {
        Invariant.That(HasRoom, "An append was sent although the peer's window was full.");
        _sent.Enqueue((last, bytes, now));
        Bytes += bytes;
    }

    /// <summary>
    /// Removes the appends that end at or before the peer's new match index, whichever reply acknowledged them, and adds their times to
    /// <see cref="AnswerTime"/>.
    /// </summary>
    public void FreeUpTo(LogIndex match, TimeSpan now)
    {
        while (_sent.TryPeek(out (LogIndex Last, long Bytes, TimeSpan At) oldest) && oldest.Last <= match)
        {
            _sent.Dequeue();
            Bytes -= oldest.Bytes;
            AnsweredAt = now;
            TimeSpan sample = now - oldest.At;
            LatestAnswerTime = sample;
            AnswerTime = AnswerTime == TimeSpan.Zero ? sample : AnswerTime + ((sample - AnswerTime) / SmoothingDivisor);
        }
    }

    /// <summary>Forgets all appends in flight, when the peer returns to probing or gets a snapshot.</summary>
    public void Clear()
    {
        _sent.Clear();
        Bytes = 0;
    }
}
