using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// For how long calls of one kind have only failed or waited. Thread-safe without a lock, and it allocates only for a failure. A race
/// between two calls is put right by the next one.
/// </summary>
internal sealed class FailureStreak(RaftClock clock)
{
    private const long Never = long.MinValue;

    // Longer than a client's default timeout, so that a single caller keeps a streak going.
    private static readonly TimeSpan ForgottenAfter = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan NormalWait = TimeSpan.FromSeconds(1);

    private long _waitingSince = Never;
    private volatile Failures? _failures;

    /// <summary>The failures since the last success; null if there are none.</summary>
    public Failures? Current => _failures;

    /// <summary>Null also if the last of them was long ago.</summary>
    public Failures? Recent => _failures is { } known && clock.Now - known.Last < ForgottenAfter ? known : null;

    /// <summary>The latest failure, or the present if a call has been waiting unusually long.</summary>
    public Failures? RecentOrWaiting => WaitingSince is { } since && clock.Now is var now && now - since >= NormalWait
        ? (Recent ?? new Failures(since, now, now, "no answer has come")) with { Last = now }
        : Recent;

    /// <summary>When the first call after the last answer began.</summary>
    public TimeSpan? WaitingSince => Volatile.Read(ref _waitingSince) is not Never and var ticks ? new TimeSpan(ticks) : null;

    /// <summary>The end of this call must be reported.</summary>
    public void OnBegun()
    {
        if (Volatile.Read(ref _waitingSince) == Never)
        {
            Volatile.Write(ref _waitingSince, clock.Now.Ticks);
        }
    }

    public void OnServed()
    {
        OnDismissed();
        if (_failures is not null)
        {
            _failures = null;
        }
    }

    /// <summary>A call has ended in a way that says nothing about the service, such as by its caller's mistake.</summary>
    public void OnDismissed()
    {
        // Most calls end in a batch, and need not take the cache line from the callers' threads.
        if (Volatile.Read(ref _waitingSince) != Never)
        {
            Volatile.Write(ref _waitingSince, Never);
        }
    }

    public void OnFailed(string reason)
    {
        (TimeSpan now, Failures? earlier) = (clock.Now, Recent);
        _failures = new Failures(earlier?.Since ?? WaitingSince ?? now, earlier?.First ?? now, now, reason);
        OnDismissed();
    }

    /// <summary>Null unless calls have only failed or waited for ten seconds.</summary>
    /// <param name="calls">What they are, in the plural.</param>
    /// <param name="after">A streak that ended before this is over.</param>
    public string? WhyFailing(string calls, TimeSpan after) => RecentOrWaiting is { } all ? all.Describe(calls, all.Since, after) : null;

    /// <param name="Since">When the first of these calls began.</param>
    /// <param name="First">When it failed.</param>
    /// <param name="Last">When the last one failed.</param>
    /// <param name="Reason">Why that did.</param>
    internal sealed record Failures(TimeSpan Since, TimeSpan First, TimeSpan Last, string Reason)
    {
        public string? Describe(string calls, TimeSpan start, TimeSpan after) => Last - start >= StallCheck.DefaultLimit && Last > after
            ? $"{calls} have only failed or waited for {(long)(Last - Since).TotalSeconds} s: {Reason}"
            : null;
    }
}
