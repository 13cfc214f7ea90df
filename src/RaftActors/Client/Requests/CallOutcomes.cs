using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>Records whether the calls of one member or client succeed or fail, for its health check. Thread-safe.</summary>
/// <remarks>
/// Failures alone cannot tell when an outage is over, because callers may stay away. So a failure makes the owner send probes: reads
/// that run none of the application's code, repeated until one succeeds.
/// </remarks>
internal sealed class CallOutcomes(RaftClock clock)
{
    /// <summary>The failures of reads that need a quorum, since the last such read succeeded.</summary>
    private readonly FailureStreak _reads = new(clock);

    /// <summary>The failures of stale reads, since the last such read succeeded.</summary>
    private readonly FailureStreak _staleReads = new(clock);

    /// <summary>
    /// The callers' failures that <see cref="NeedsProbe"/> has found, while it is unknown whether the outage is over. Probes (the health
    /// check's own reads) are sent while it is set. Null again once a probe or a read that needs the quorum succeeds.
    /// </summary>
    private volatile FailureStreak.Failures? _unresolved;

    /// <summary>
    /// When a read last proved that the quorum serves again, in ticks; the minimum if none has. It backs <see cref="ProbedAt"/> as a
    /// number, so that any thread can read and write it atomically.
    /// </summary>
    private long _probedAt = long.MinValue;

    /// <summary>The failures of writes since the last successful one.</summary>
    public FailureStreak Writes { get; } = new(clock);

    /// <summary>The failures of the health check's own reads since the last successful one.</summary>
    public FailureStreak Probes { get; } = new(clock);

    /// <summary>
    /// The queries that a member has refused for good. Only a probe, the health check's own read, tells a client whether the query or the
    /// member is at fault.
    /// </summary>
    public FailureStreak Refusals { get; } = new(clock);

    /// <summary>
    /// When a probe (the health check's own read), or a read after failures, last proved that the quorum serves. Failures before that need
    /// no further probe.
    /// </summary>
    private TimeSpan ProbedAt => new(Volatile.Read(ref _probedAt));

    /// <summary>
    /// Returns the streak that counts reads of this consistency. Stale reads have their own: they need no quorum, so their success must not
    /// hide that the others fail.
    /// </summary>
    public FailureStreak Reads(ReadConsistency consistency) => consistency == ReadConsistency.Stale ? _staleReads : _reads;

    /// <summary>
    /// Records a call that ended without success; <paramref name="answer"/> is null if none came. It counts as a failure unless the caller
    /// or an operator has caused it.
    /// </summary>
    public static void OnUnserved(FailureStreak streak, object? answer)
    {
        if (FaultIn(answer) is { } reason)
        {
            streak.OnFailed(reason);
        }
        else
        {
            streak.OnDismissed();
        }
    }

    /// <summary>
    /// Records a successful call, which ends the streak of failures of its kind. A probe (the health check's own read), or a quorum read
    /// after failures, also proves that the stream serves again, so probing stops.
    /// </summary>
    public void OnServed(FailureStreak streak)
    {
        streak.OnServed();
        bool provesQuorum = streak == Probes || (streak == _reads && _unresolved is not null);
        if (provesQuorum)
        {
            Volatile.Write(ref _probedAt, clock.Now.Ticks);
            _unresolved = null;
            Probes.OnServed();
            Refusals.OnServed();
        }
    }

    /// <summary>
    /// Returns true if the owner should send a probe, a read that tests whether the stream serves again: from a caller's failure until a
    /// probe or a read that needs the quorum has succeeded.
    /// </summary>
    public bool NeedsProbe()
    {
        if (_unresolved is not null)
        {
            return true;
        }

        FailureStreak.Failures? found =
            FailuresSinceProbe(_reads) ?? FailuresSinceProbe(Writes) ?? FailuresSinceProbe(_staleReads) ?? FailuresSinceProbe(Refusals);
        _unresolved = found;
        return found is not null;
    }

    /// <summary>
    /// Returns the health check's message if callers have failed and probes (the health check's own reads) have only failed or waited
    /// since, for longer than the check's limit; otherwise null.
    /// </summary>
    public string? WhyUnreachable(StallCheck check)
    {
        if (_unresolved is not { } unresolved)
        {
            return null;
        }

        FailureStreak.Failures? probes = Probes.Current ?? Probes.RecentOrWaiting;
        if (probes is null || probes.Last <= check.From)
        {
            return null;
        }

        return check.Overdue(unresolved.Since) is { } seconds
            ? $"no read has succeeded for {seconds} s: {(Probes.Current ?? unresolved).Reason}"
            : null;
    }

    /// <summary>
    /// Returns the health check's message if writes or reads have only failed for ten seconds; otherwise null. A streak that ended before
    /// <paramref name="after"/> is ignored.
    /// </summary>
    public string? WhyFailing(TimeSpan after) =>
        Writes.WhyFailing("writes", after) ?? WhyReadsFail(_reads, after) ?? WhyReadsFail(_staleReads, after);

    /// <summary>
    /// Returns the health check's message if these reads have only failed for ten seconds; otherwise null. The time counts from the first
    /// failure, not from that call's start, because a query may take as long as its caller allows.
    /// </summary>
    private static string? WhyReadsFail(FailureStreak reads, TimeSpan after) =>
        reads.Recent is { } all ? all.Describe("reads", all.First, after) : null;

    /// <summary>
    /// Returns the reason if this answer shows a fault of the service, and null if the caller or an operator has caused it. The harmless
    /// answers are the ones listed, so that any new kind counts as a fault.
    /// </summary>
    private static string? FaultIn(object? answer) => answer switch
    {
        ReadFailed { CanRetry: false } => null,
        ProposalRefused
        {
            Code: RefusalCode.EntryTooLarge or RefusalCode.TermChanged or RefusalCode.Invalid or RefusalCode.Cancelled
                or RefusalCode.SessionExpired or RefusalCode.SessionSerialTooOld or RefusalCode.SessionResultForgotten
                or RefusalCode.ReadOnly or RefusalCode.VersionNotEffective or RefusalCode.IdempotencyKeyReused or RefusalCode.CommandFailed,
        } => null,
        ReadFailed failed => failed.Reason,
        ProposalRefused refused => refused.Reason,
        OutcomeUnknown unknown => unknown.Reason,
        Overloaded overloaded => overloaded.Reason,
        CommittedNotApplied committed => committed.Reason,
        NotLeader other => other.Reason ?? "no leader has taken the request",
        _ => "no member has answered",
    };

    /// <summary>
    /// Returns the streak's recent failures if any came after the last successful probe (the health check's own read), with their start no
    /// earlier than that probe; otherwise null.
    /// </summary>
    private FailureStreak.Failures? FailuresSinceProbe(FailureStreak streak)
    {
        if (streak.Recent is not { } failures || failures.Last <= ProbedAt)
        {
            return null;
        }

        return failures with { Since = failures.Since > ProbedAt ? failures.Since : ProbedAt };
    }
}
