using RaftActors.Features.Machines;

namespace RaftActors.Features.Timers;

/// <summary>What the leader has to know about the <see cref="TimerTable"/>.</summary>
/// <param name="NextDue">When the earliest timer is due, in UTC ticks; null if none is pending.</param>
/// <param name="IsFull">The timers have reached this member's limit.</param>
internal sealed record TimersChanged(long? NextDue, bool IsFull) : IFeatureInput;

/// <summary>Which timers are due at this time, in UTC ticks?</summary>
internal sealed record CollectTimers(long Now) : MachineRequest
{
    /// <inheritdoc cref="TimerRetries.DueBefore"/>
    public long? RetriesBefore { get; init; }

    public override void Run(AppliedState state)
    {
        string? whyWithheld = null;
        List<byte[]> entries = state.Machine.HasFailed ? [] : state.Machine.CollectTimers(Now, long.MaxValue, out whyWithheld);

        // Retries only fill a batch that has room, because they may throw again and must not hold up the due timers.
        long room = state.Options.MaxBatchBytes - entries.Sum(entry => (long)entry.Length);
        if (RetriesBefore is { } before && !state.Machine.HasFailed && 2 * room >= state.Options.MaxBatchBytes)
        {
            entries.AddRange(state.Tables!.Get<TimerTable>().CollectFailed(before, state.Options.MaxBatchEntries - entries.Count, room));
        }

        state.Post(new TimersCollected(entries, whyWithheld));
    }
}

/// <summary>The answer to <see cref="CollectTimers"/>.</summary>
/// <param name="Entries">One batch of entries that fire timers, without their stamps.</param>
/// <param name="WhyWithheld">Why some due timer has to wait; null if none has.</param>
internal sealed record TimersCollected(List<byte[]> Entries, string? WhyWithheld) : IFeatureInput;
