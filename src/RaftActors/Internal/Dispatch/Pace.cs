using System.Numerics;

namespace RaftActors.Internal.Dispatch;

/// <summary>
/// How long user code that is called again and again took the last 32 times. Slow code is kept off the consensus threads, with
/// exponential backoff. Thread-safe.
/// </summary>
/// <remarks>
/// Fast code has long runs too, while it is being compiled or the machine is overloaded. So it is measured on the other threads as well,
/// and returns as soon as it is fast there. Code that has blocked waits for its backoff, because it may do so only now and then.
/// </remarks>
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

    private const int MaxLongRunsToReturn = 2;

    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    private readonly Lock _guard = new();
    private uint _longRuns;
    private TimeSpan _backoff = MinBackoff;
    private long _changed;
    private bool _isBackingOff;
    private bool _hasBlocked;

    /// <summary>Whether it may run on a consensus thread.</summary>
    public bool IsQuick
    {
        get
        {
            lock (_guard)
            {
                if (_isBackingOff && time.GetElapsedTime(_changed) >= _backoff)
                {
                    Return();
                    _backoff = _backoff * 2 < MaxBackoff ? _backoff * 2 : MaxBackoff;
                }

                return !_isBackingOff;
            }
        }
    }

    /// <summary>Starts a run; pass the result to <see cref="End"/>.</summary>
    public long Begin() => time.GetTimestamp();

    /// <summary>A run on a consensus thread has ended.</summary>
    /// <param name="begin">What <see cref="Begin"/> returned.</param>
    /// <param name="threshold">The run counts as long if it took more than this.</param>
    public void End(long begin, TimeSpan threshold)
    {
        TimeSpan took = time.GetElapsedTime(begin);
        lock (_guard)
        {
            if (CountLongRuns(took > threshold) >= MaxLongRuns || took > Blocked)
            {
                BackOff(hasBlocked: took > Blocked);
            }
        }
    }

    /// <summary>A run on another thread has ended.</summary>
    /// <param name="begin">What <see cref="Begin"/> returned.</param>
    /// <param name="allowance">The <see cref="IGuest.Allowance"/> of the whole run.</param>
    /// <param name="share">How much of the run this thread has done, if several share it.</param>
    public void EndElsewhere(long begin, TimeSpan allowance = default, double share = 1)
    {
        TimeSpan took = time.GetElapsedTime(begin);
        lock (_guard)
        {
            if (!_isBackingOff || share <= 0)
            {
                return;
            }

            _hasBlocked |= took > Blocked;
            if (CountLongRuns(took > (allowance > Long ? allowance : Long) * share) <= MaxLongRunsToReturn && !_hasBlocked)
            {
                Return();
            }
        }
    }

    /// <summary>Marks the code as slow, also while a run that blocks has not ended yet.</summary>
    public void BackOff(bool hasBlocked = true)
    {
        lock (_guard)
        {
            _hasBlocked |= hasBlocked;
            if (_isBackingOff)
            {
                return;
            }

            if (time.GetElapsedTime(_changed) > BackoffResetAfter)
            {
                _backoff = MinBackoff;
            }

            _longRuns = uint.MaxValue;
            _changed = time.GetTimestamp();
            _isBackingOff = true;
        }
    }

    private int CountLongRuns(bool isLong) => BitOperations.PopCount(_longRuns = (_longRuns << 1) | (isLong ? 1u : 0u));

    private void Return() => (_isBackingOff, _hasBlocked, _longRuns, _changed) = (false, false, 0, time.GetTimestamp());
}
