using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>What the callers of one member or client get. Thread-safe.</summary>
/// <remarks>
/// Their failures alone cannot tell when an outage is over, because callers may stay away. So a failure makes the owner send probes: reads
/// that run none of the application's code, repeated until one succeeds.
/// </remarks>
internal sealed class CallOutcomes(RaftClock clock)
{
    private readonly FailureStreak _reads = new(clock), _staleReads = new(clock);
    private volatile FailureStreak.Failures? _doubt;
    private long _probedAt = long.MinValue;

    public FailureStreak Writes { get; } = new(clock);

    public FailureStreak Probes { get; } = new(clock);

    /// <summary>Queries that were refused for good. Only a probe tells a client whether the query or the member is at fault.</summary>
    public FailureStreak Refusals { get; } = new(clock);

    private TimeSpan ProbedAt => new(Volatile.Read(ref _probedAt));

    /// <summary>Stale reads need no quorum, so their success must not hide that the others fail.</summary>
    public FailureStreak Reads(ReadConsistency consistency) => consistency == ReadConsistency.Stale ? _staleReads : _reads;

    /// <summary>Ends a call with an answer other than success; null if none came.</summary>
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

    public void OnServed(FailureStreak streak)
    {
        streak.OnServed();
        if (streak == Probes || (streak == _reads && _doubt is not null))
        {
            Volatile.Write(ref _probedAt, clock.Now.Ticks);
            _doubt = null;
            Probes.OnServed();
            Refusals.OnServed();
        }
    }

    /// <summary>True from a failure until a probe or a read that needs the quorum has succeeded.</summary>
    public bool NeedsProbe() =>
        (_doubt ??= Unprobed(_reads) ?? Unprobed(Writes) ?? Unprobed(_staleReads) ?? Unprobed(Refusals)) is not null;

    /// <summary>Null unless callers have failed, and probes have not succeeded since.</summary>
    public string? WhyUnreachable(StallCheck check) =>
        _doubt is { } doubt && (Probes.Current ?? Probes.RecentOrWaiting) is { } probes && probes.Last > check.From
            && check.Overdue(doubt.Since) is { } seconds
            ? $"no read has succeeded for {seconds} s: {(Probes.Current ?? doubt).Reason}"
            : null;

    /// <inheritdoc cref="FailureStreak.WhyFailing"/>
    public string? WhyFailing(TimeSpan after) =>
        Writes.WhyFailing("writes", after) ?? WhyReadsFail(_reads, after) ?? WhyReadsFail(_staleReads, after);

    // A query may take as long as its caller allows, so the wait for the first failure does not count.
    private static string? WhyReadsFail(FailureStreak reads, TimeSpan after) =>
        reads.Recent is { } all ? all.Describe("reads", all.First, after) : null;

    /// <summary>Null for what the caller or an operator has brought about. Those are listed, so that a new cause counts.</summary>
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

    private FailureStreak.Failures? Unprobed(FailureStreak streak) => streak.Recent is { } all && all.Last > ProbedAt
        ? all with { Since = all.Since > ProbedAt ? all.Since : ProbedAt }
        : null;
}
