using System.Numerics;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// How long user code that is called again and again took the last 32 times. Slow code is kept off the consensus threads, with
/// exponential backoff. Thread-safe.
/// </summary>
internal sealed class Pace(TimeProvider time)
{
    /// <summary>A run that takes longer is a long one. One of them says little: the system may have taken the processor away.</summary>
    public static readonly TimeSpan Long = TimeSpan.FromMilliseconds(1);

    /// <summary>Only code that blocks takes this long.</summary>
    public static readonly TimeSpan Blocked = TimeSpan.FromMilliseconds(50);

    /// <summary>This many long runs among the last 32 make the code slow.</summary>
    public const int MaxLongRuns = 8;

    /// <summary>After this long without a backoff, the next one is the shortest again.</summary>
    public static readonly TimeSpan BackoffResetAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    private readonly Lock _guard = new();
    private uint _longRuns;
    private TimeSpan _backoff = MinBackoff;
    private long _changed;
    private bool _isBackingOff;

    /// <summary>Whether it may run on a consensus thread.</summary>
    public bool IsQuick
    {
        get
        {
            lock (_guard)
            {
                if (_isBackingOff && time.GetElapsedTime(_changed) >= _backoff)
                {
                    _isBackingOff = false;
                    _changed = time.GetTimestamp();
                    _backoff = _backoff * 2 < MaxBackoff ? _backoff * 2 : MaxBackoff;
                }

                return !_isBackingOff;
            }
        }
    }

    /// <summary>Starts a run; pass the result to <see cref="End"/>.</summary>
    public long Begin() => time.GetTimestamp();

    /// <summary>A run has ended.</summary>
    /// <param name="begin">What <see cref="Begin"/> returned.</param>
    /// <param name="threshold">The run counts as long if it took more than this.</param>
    public void End(long begin, TimeSpan threshold)
    {
        TimeSpan took = time.GetElapsedTime(begin);
        lock (_guard)
        {
            _longRuns = (_longRuns << 1) | (took > threshold ? 1u : 0u);
            if (took > Blocked || BitOperations.PopCount(_longRuns) >= MaxLongRuns)
            {
                BackOff();
            }
        }
    }

    /// <summary>Marks the code as slow, also while a run that blocks has not ended yet.</summary>
    public void BackOff()
    {
        lock (_guard)
        {
            if (_isBackingOff)
            {
                return;
            }

            if (time.GetElapsedTime(_changed) > BackoffResetAfter)
            {
                _backoff = MinBackoff;
            }

            _longRuns = 0;
            _changed = time.GetTimestamp();
            _isBackingOff = true;
        }
    }
}
