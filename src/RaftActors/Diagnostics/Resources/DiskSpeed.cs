namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>
/// Whether this node's journal is clearly slower than those of other voters. Only leaders can compare. All streams share the verdict,
/// because each of a thousand writes too seldom to find out alone. Thread-safe, and takes no lock while the disk is fast.
/// </summary>
internal sealed class DiskSpeed
{
    /// <summary>So many separate syncs decide, so that one hiccup moves no leader.</summary>
    private const int MinSamples = 3;

    /// <summary>A verdict lasts for at least so many windows.</summary>
    private const int HoldWindows = 5;

    /// <summary>A large write is stored several times, also long after its last part. This rate allows for that on a slow disk.</summary>
    private const double LargeWriteBytesPerSecond = 2 << 20;

    /// <summary>A verdict is forgotten after so long without a write. A relapse within this time doubles the hold.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(5);

    private readonly Lock _guard = new();
    private volatile bool _isSlow;
    private volatile Window? _window;
    private TimeSpan _length;
    private TimeSpan _limit;
    private TimeSpan _average;
    private TimeSpan _hold;
    private TimeSpan _slowSince;
    private TimeSpan _slowWriteAt;
    private TimeSpan _writtenAt;
    private TimeSpan? _recoveredAt;
    private TimeSpan _busyUntil = TimeSpan.MinValue;

    /// <summary>Cheap, and false while the disk is fast.</summary>
    public bool MayBeSlow => _isSlow;

    public bool IsSlow(TimeSpan now)
    {
        lock (_guard)
        {
            if (_isSlow && now - _writtenAt > Memory)
            {
                Recover(now);
            }

            return _isSlow;
        }
    }

    /// <summary>How long a write takes; null unless the disk is slow and has shown that lately.</summary>
    public TimeSpan? SlowWriteTime(TimeSpan now)
    {
        if (!_isSlow)
        {
            return null;
        }

        lock (_guard)
        {
            return now - _slowWriteAt < _length * HoldWindows ? _average : null;
        }
    }

    /// <summary>
    /// A member stores a part of a large write. That keeps the disks of all members busy, but at different moments, so for a while only a
    /// write that stalls counts against this one.
    /// </summary>
    public void OnLargeWrite(TimeSpan now, int bytes)
    {
        lock (_guard)
        {
            TimeSpan until = (_busyUntil > now ? _busyUntil : now) + TimeSpan.FromSeconds(bytes / LargeWriteBytesPerSecond);
            _busyUntil = until < now + Memory ? until : now + Memory;
        }
    }

    /// <summary>Takes a leader's sample.</summary>
    /// <param name="now">The time.</param>
    /// <param name="write">The sample.</param>
    /// <param name="length">For how long the disk has to be slow, and later fast.</param>
    /// <returns>True if the disk counts as slow from now on.</returns>
    public bool OnSlowWrite(TimeSpan now, Effect.SlowWrite write, TimeSpan length)
    {
        bool isSlower = write.IsStalled || write.Took >= write.Limit;
        lock (_guard)
        {
            if (_isSlow || (_window is null && !isSlower) || (now < _busyUntil && !write.IsStalled))
            {
                return false;
            }

            Window window = _window ??= new Window(now);
            (_length, _limit) = (length, isSlower ? write.Limit : _limit);
            if (window.Samples == 0 || now - window.SampledAt >= write.Took / 2)
            {
                (window.Samples, window.Slower, window.SampledAt) = (window.Samples + 1, window.Slower + (isSlower ? 1 : 0), now);
            }

            bool isOver = now - window.Began >= length;
            if (write.IsStalled || (isOver && window.Slower >= Math.Max(MinSamples, window.Samples / 2) && window.Average >= _limit))
            {
                _hold = now - _recoveredAt < Memory ? TimeSpan.FromTicks(Math.Min(_hold.Ticks * 2, Memory.Ticks)) : length * HoldWindows;
                _slowSince = _slowWriteAt = _writtenAt = now;
                (_average, _window, _isSlow) = (write.IsStalled ? write.Took : window.Average, new Window(now), true);
            }
            else if (isOver && window.Samples >= 2 * window.Slower)
            {
                // The others are slow too.
                _window = null;
            }

            return _isSlow;
        }
    }

    /// <summary>Takes every write of every member.</summary>
    public void OnWritten(TimeSpan now, TimeSpan took)
    {
        if (_window is null)
        {
            return;
        }

        lock (_guard)
        {
            if (_window is not { } window)
            {
                return;
            }

            (window.Writes, window.Total) = (window.Writes + 1, window.Total + took);
            (_writtenAt, _slowWriteAt) = (now, took >= _limit ? now : _slowWriteAt);
            if (now - window.Began < _length || window.Writes < MinSamples)
            {
                return;
            }

            bool isFast = window.Average < _limit;
            if (!_isSlow)
            {
                _window = isFast ? null : window;
            }
            else if (isFast && now - _slowSince >= _hold)
            {
                Recover(now);
            }
            else
            {
                (_average, _window) = (isFast ? _average : window.Average, new Window(now));
            }
        }
    }

    private void Recover(TimeSpan now) => (_isSlow, _window, _recoveredAt) = (false, null, now);

    /// <summary>The writes since a suspicion began, or since the last look at a slow disk.</summary>
    private sealed class Window(TimeSpan began)
    {
        public TimeSpan Began => began;

        public long Writes { get; set; }

        public TimeSpan Total { get; set; }

        public TimeSpan Average => Total / Math.Max(1, Writes);

        /// <summary>Leaders' samples, of separate syncs.</summary>
        public int Samples { get; set; }

        /// <summary>Those of them in which the other voters were clearly faster.</summary>
        public int Slower { get; set; }

        public TimeSpan SampledAt { get; set; }
    }
}
