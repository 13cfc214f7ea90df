using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Tracks whether a client's stream serves it, wherever that stream runs. It counts attempts instead of calls, because a call may be
/// retried for minutes, or be cancelled before it fails. A client that no health check reviews sends no probes. Thread-safe.
/// </summary>
internal sealed class ClientHealth(RaftClock clock)
{
    /// <summary>
    /// How long one probe, a read that tests whether the stream serves again, may take. Probes that have failed for at least this long
    /// count as an outage.
    /// </summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The pause between two probes, the reads that test after a failure whether the stream serves again.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(1);

    /// <summary>The streaks of failed writes, reads and probes, from which the health check's message is derived.</summary>
    private readonly CallOutcomes _outcomes = new(clock);

    /// <summary>
    /// The latest probe (a read that tests whether the stream serves again), kept to tell its attempts from the callers' reads; null before
    /// the first.
    /// </summary>
    private volatile RetryableCall? _probe;

    /// <summary>True once the client has stopped for good, which ends the health check's own reads.</summary>
    private volatile bool _hasEnded;

    /// <summary>
    /// When the latest outage ended, in ticks; 0 if there was none. Callers' failures before then are explained by it, and no longer count.
    /// </summary>
    private long _recoveredAt;

    /// <summary>
    /// True while <see cref="ProbeAsync"/> runs, the loop that tests after a failure whether the stream serves again. It is set atomically,
    /// so that there is only one such loop.
    /// </summary>
    private bool _isProbing;

    /// <summary>Records that an attempt has begun to wait for its answer. A long poll is left out, since it waits on purpose.</summary>
    public void OnSent(RetryableCall call)
    {
        if (call.Wait == TimeSpan.Zero)
        {
            StreakOf(call).OnBegun();
        }
    }

    /// <summary>
    /// Records the end of an attempt; <paramref name="answer"/> is null if none came. A query that is refused for good only triggers a
    /// probe, since the query itself may be at fault. A successful session request does not end a streak of failed writes.
    /// </summary>
    public void OnAnswer(RetryableCall call, object? answer)
    {
        FailureStreak streak = StreakOf(call);
        if (answer is ReadFailed { CanRetry: false } refusal)
        {
            streak.OnDismissed();
            FailureStreak blamed = call == _probe ? streak : _outcomes.Refusals;
            blamed.OnFailed(refusal.Reason);
        }
        else if (answer is not (ProposalCommitted or ReadCompleted))
        {
            CallOutcomes.OnUnserved(streak, answer);
        }
        else if (call.Kind == CallKind.Session)
        {
            streak.OnDismissed();
        }
        else
        {
            OnServed(call, streak);
        }
    }

    /// <summary>Ends the probing (the health check's own reads after a failure), because the client has stopped for good.</summary>
    public void End() => _hasEnded = true;

    /// <summary>
    /// Returns why this client's calls keep failing, for a health check; null if they do not. If calls have failed and no probe runs, it
    /// starts probing through <paramref name="runner"/>.
    /// </summary>
    public string? Review(RetryRunner runner)
    {
        if (_outcomes.NeedsProbe() && !Interlocked.Exchange(ref _isProbing, true))
        {
            _ = ProbeAsync(runner);
        }

        return _outcomes.WhyUnreachable(new StallCheck(clock.Now, StallCheck.DefaultLimit))
            ?? _outcomes.WhyFailing(new TimeSpan(Volatile.Read(ref _recoveredAt)));
    }

    /// <summary>Returns the streak that counts this call's attempts: that of writes, of probes, or of reads with its consistency.</summary>
    private FailureStreak StreakOf(RetryableCall call)
    {
        if (!call.IsRead)
        {
            return _outcomes.Writes;
        }

        return call == _probe ? _outcomes.Probes : _outcomes.Reads(call.Consistency);
    }

    /// <summary>Records a successful attempt. Unless it was a stale read, it also ends an outage that the probes have found.</summary>
    private void OnServed(RetryableCall call, FailureStreak streak)
    {
        // The outage that explains the earlier failures is over.
        if (_outcomes.Probes.Current is { } outage && call.Consistency != ReadConsistency.Stale)
        {
            _outcomes.OnServed(_outcomes.Probes);
            Volatile.Write(ref _recoveredAt, outage.Last - outage.Since >= ProbeTimeout ? clock.Now.Ticks : _recoveredAt);
        }

        _outcomes.OnServed(streak);
    }

    /// <summary>
    /// Sends a query that runs none of the application's code, again and again with a pause, until the stream serves or the client has
    /// stopped.
    /// </summary>
    private async Task ProbeAsync(RetryRunner runner)
    {
        while (!_hasEnded && _outcomes.NeedsProbe())
        {
            AwaitedCall<ReadAnswer> probe = new(CallKind.Query, ObjectCodec.SchemaQuery) { Deadline = clock.Now + ProbeTimeout };
            _probe = probe;
            runner.Submit(probe);
            await probe.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            await Task.Delay(ProbePause, CancellationToken.None).ConfigureAwait(false);
        }

        Volatile.Write(ref _isProbing, false);
    }
}
