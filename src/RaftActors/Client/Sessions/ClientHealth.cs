using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Whether a client's stream serves it, wherever that runs. It goes by attempts, because a call may be retried for minutes, or be cancelled
/// before it fails. A client that nobody watches sends no probes. Thread-safe.
/// </summary>
internal sealed class ClientHealth(RaftClock clock)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(1);

    private readonly CallOutcomes _outcomes = new(clock);
    private volatile RetryableCall? _probe;
    private volatile bool _hasEnded;
    private long _recoveredAt;
    private bool _isProbing;

    public void OnSent(RetryableCall call)
    {
        if (call.Wait == TimeSpan.Zero)
        {
            StreakOf(call).OnBegun();
        }
    }

    /// <summary>An attempt has ended; without an answer if none came.</summary>
    public void OnAnswer(RetryableCall call, object? answer)
    {
        FailureStreak streak = StreakOf(call);
        if (answer is ReadFailed { CanRetry: false } refusal)
        {
            streak.OnDismissed();
            (call == _probe ? streak : _outcomes.Refusals).OnFailed(refusal.Reason);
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

    /// <summary>The client has stopped for good.</summary>
    public void End() => _hasEnded = true;

    /// <summary>Returns why its calls fail; null if they do not.</summary>
    public string? Review(RetryRunner runner)
    {
        if (_outcomes.NeedsProbe() && !Interlocked.Exchange(ref _isProbing, true))
        {
            _ = ProbeAsync(runner);
        }

        return _outcomes.WhyUnreachable(new StallCheck(clock.Now, StallCheck.DefaultLimit))
            ?? _outcomes.WhyFailing(new TimeSpan(Volatile.Read(ref _recoveredAt)));
    }

    private FailureStreak StreakOf(RetryableCall call) =>
        !call.IsRead ? _outcomes.Writes : call == _probe ? _outcomes.Probes : _outcomes.Reads(call.Consistency);

    private void OnServed(RetryableCall call, FailureStreak streak)
    {
        // The outage that explains the earlier failures is over. A write shows that too, to a client that cannot probe an old release.
        if (_outcomes.Probes.Current is { } outage && call.Consistency != ReadConsistency.Stale)
        {
            _outcomes.OnServed(_outcomes.Probes);
            Volatile.Write(ref _recoveredAt, outage.Last - outage.Since >= ProbeTimeout ? clock.Now.Ticks : _recoveredAt);
        }

        _outcomes.OnServed(streak);
    }

    private async Task ProbeAsync(RetryRunner runner)
    {
        while (!_hasEnded && _outcomes.NeedsProbe())
        {
            AwaitedCall<ReadAnswer> probe = new(CallKind.Query, ObjectCodec.SchemaQuery) { Deadline = clock.Now + ProbeTimeout };
            runner.Submit(_probe = probe);
            await probe.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            await Task.Delay(ProbePause).ConfigureAwait(false);
        }

        Volatile.Write(ref _isProbing, false);
    }
}
