using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// Tracks for how long the calls of one kind have only failed or waited, for health checks. It is thread-safe without a lock, and allocates
/// only for a failure. A race between two calls is corrected by the next one.
/// </summary>
internal sealed class FailureStreak(RaftClock clock)
{
    /// <summary>The value of <see cref="_waitingSince"/> while no call is known to wait.</summary>
    private const long Never = long.MinValue;

    /// <summary>
    /// A streak is over if no call has failed for this long. That exceeds a client's default timeout, so that a single caller keeps a
    /// streak going.
    /// </summary>
    private static readonly TimeSpan ForgottenAfter = TimeSpan.FromSeconds(15);

    /// <summary>A call that has waited this long without an answer counts like a failure in <see cref="RecentOrWaiting"/>.</summary>
    private static readonly TimeSpan NormalWait = TimeSpan.FromSeconds(1);

    /// <summary>
    /// When the first call after the last answer began, in ticks; <see cref="Never"/> if none has begun since. It shows for how long calls
    /// have waited without any answer.
    /// </summary>
    private long _waitingSince = Never;

    private volatile Failures? _failures;

    /// <summary>The failures since the last success; null if there are none.</summary>
    public Failures? Current => _failures;

    /// <summary>
    /// The failures since the last success; null if there are none, or if the last one is older than <see cref="ForgottenAfter"/>.
    /// </summary>
    public Failures? Recent => _failures is { } known && clock.Now - known.Last < ForgottenAfter ? known : null;

    /// <summary>
    /// The recent failures, where a call that has been waiting unusually long counts as failing right now. Null if there is neither.
    /// </summary>
    public Failures? RecentOrWaiting
    {
        get
        {
            if (WaitingSince is not { } since)
            {
                return Recent;
            }

            TimeSpan now = clock.Now;
            if (now - since < NormalWait)
            {
                return Recent;
            }

            Failures failures = Recent ?? new Failures(since, now, now, "no answer has come");
            return failures with { Last = now };
        }
    }

    /// <summary>When the first call after the last answer began; null if none has begun since.</summary>
    public TimeSpan? WaitingSince => Volatile.Read(ref _waitingSince) is not Never and var ticks ? new TimeSpan(ticks) : null;

    /// <summary>
    /// Records that a call has begun to wait. Its end must be reported with <see cref="OnServed"/>, <see cref="OnDismissed"/> or
    /// <see cref="OnFailed"/>.
    /// </summary>
    public void OnBegun()
    {
        if (Volatile.Read(ref _waitingSince) == Never)
        {
            Volatile.Write(ref _waitingSince, clock.Now.Ticks);
        }
    }

    /// <summary>Records a successful call, which ends the streak of failures and the wait.</summary>
    public void OnServed()
    {
        OnDismissed();
        if (_failures is not null)
        {
            _failures = null;
        }
    }

    /// <summary>
    /// Records that a call has ended in a way that says nothing about the service, such as by its caller's mistake. That ends the wait, but
    /// not the streak of failures.
    /// </summary>
    public void OnDismissed()
    {
        // Most calls end in a batch, and need not take the cache line from the callers' threads.
        if (Volatile.Read(ref _waitingSince) != Never)
        {
            Volatile.Write(ref _waitingSince, Never);
        }
    }

    /// <summary>Records a failed call, which extends the recent streak or begins a new one.</summary>
    public void OnFailed(string reason)
    {
        TimeSpan now = clock.Now;
        Failures? earlier = Recent;
        _failures = new Failures(earlier?.Since ?? WaitingSince ?? now, earlier?.First ?? now, now, reason);
        OnDismissed();
    }

    /// <summary>Returns the health check's message if calls have only failed or waited for ten seconds; otherwise null.</summary>
    /// <param name="calls">The name of these calls for the message, in the plural.</param>
    /// <param name="after">A streak whose last failure came before this time is ignored.</param>
    public string? WhyFailing(string calls, TimeSpan after) => RecentOrWaiting is { } all ? all.Describe(calls, all.Since, after) : null;

    /// <summary>A series of failed calls without a success between them.</summary>
    /// <param name="Since">When the first of these calls began.</param>
    /// <param name="First">When the first one failed.</param>
    /// <param name="Last">When the last one failed.</param>
    /// <param name="Reason">Why the last one failed.</param>
    internal sealed record Failures(TimeSpan Since, TimeSpan First, TimeSpan Last, string Reason)
    {
        /// <summary>
        /// Returns the health check's message if the last failure came at least ten seconds after <paramref name="start"/>, and later than
        /// <paramref name="after"/>; otherwise null.
        /// </summary>
        public string? Describe(string calls, TimeSpan start, TimeSpan after) => Last - start >= StallCheck.DefaultLimit && Last > after
            ? $"{calls} have only failed or waited for {(long)(Last - Since).TotalSeconds} s: {Reason}"
            : null;
    }
}
