using RaftActors.Features.Machines;
using RaftActors.Features.Timers;

namespace RaftActors.Features.Skips;

/// <summary>
/// Applies further entries to a typed state machine that has failed, to see which fail like the first. That state is never served or saved
/// again.
/// </summary>
internal sealed class EntryTrial(AppliedState state) : MachinePart
{
    private long? _lastTrustedTimer;
    private LogIndex? _begunUpTo;

    public EntriesTried Try(TryEntries trial)
    {
        // The failed command may have damaged the state, so a timer that is scheduled from now on must not get into the log.
        _lastTrustedTimer ??= state.Tables!.Get<TimerTable>().LastId;
        _begunUpTo ??= trial.Runs is [var rest, ..] && rest.From > rest.Batch.FirstIndex ? rest.To : LogIndex.Zero;
        List<LogIndex> alike = [];
        int others = 0;
        foreach (EntryRun run in trial.Runs)
        {
            foreach (LogEntry entry in run.Batch.Where(entry => run.Contains(entry.Id.Index)))
            {
                LogIndex index = entry.Id.Index;
                TrialResult result = state.Machine.Try(new EntryRun(run.Batch, index, index), wasBegun: index <= _begunUpTo);
                if (entry.Kind == EntryKind.Normal && result == TrialResult.FailsAlike)
                {
                    alike.Add(index);
                }
                else if (result != TrialResult.Passes)
                {
                    others++;
                }
            }
        }

        List<byte[]>? due = trial.Now is { } now ? state.Machine.CollectTimers(now, _lastTrustedTimer.Value, out _) : null;
        return new EntriesTried(alike, others, state.Tables!.Time, due);
    }
}

internal enum TrialResult
{
    Passes,

    /// <summary>It throws the same type of exception as the entry that has stopped the state machine.</summary>
    FailsAlike,
    FailsOtherwise,
}

/// <summary>Asks for an <see cref="EntryTrial"/>.</summary>
/// <param name="Runs">They continue where the last ones ended, or after the entry that failed.</param>
/// <param name="Now">If given, collect the timers that are due at this time afterwards.</param>
internal sealed record TryEntries(IReadOnlyList<EntryRun> Runs, long? Now) : MachineRequest
{
    public override void Run(AppliedState state) => state.Post(state.Get<EntryTrial>().Try(this));
}

/// <summary>The answer to <see cref="TryEntries"/>.</summary>
/// <param name="Alike">The entries that threw the same type of exception as the first one.</param>
/// <param name="Others">How many threw another type.</param>
/// <param name="Time">The replicated time after the entries.</param>
/// <param name="Timers">One batch of entries that fire due timers; null if they were not asked for.</param>
internal sealed record EntriesTried(List<LogIndex> Alike, int Others, long Time, List<byte[]>? Timers) : IFeatureInput;
