using RaftActors.Internal.Clients;
using RaftActors.Internal.Sessions;

namespace RaftActors.Internal.StateMachine;

// Finds the entries that fail like the one that has stopped the state machine.
internal sealed partial class FsmCallerActor
{
    private long? _lastTrustedTimer;
    private LogIndex? _sessionsBegunUpTo;

    private EntriesTried Try(TryEntries trial)
    {
        // The failed command may have damaged the state, so a timer that is scheduled from now on must not get into the log.
        _lastTrustedTimer ??= _tables!.Timers.LastId;

        // The sessions have seen the rest of the batch that failed, and would take its commands for repetitions.
        _sessionsBegunUpTo ??= trial.Runs is [var rest, ..] && rest.From > rest.Batch.FirstIndex ? rest.To : LogIndex.Zero;
        List<LogIndex> alike = [];
        int others = 0;
        foreach (ApplyRun run in trial.Runs)
        {
            foreach (LogEntry entry in run.Batch)
            {
                LogIndex index = entry.Id.Index;
                Exception? failure = index < run.From || index > run.To ? null : Try(entry, run with { From = index, To = index });
                if (entry.Kind == EntryKind.Normal && failure?.GetType() == _failure!.GetType())
                {
                    alike.Add(index);
                }
                else if (failure is not null)
                {
                    others++;
                }
            }
        }

        List<byte[]>? timers = trial.Now is { } now
            ? _tables!.Timers.Collect(now, _settings.MaxBatchEntries, _settings.MaxBatchBytes, _lastTrustedTimer.Value)
            : null;
        return new EntriesTried(alike, others, _tables!.Time, timers);
    }

    private Exception? Try(in LogEntry entry, ApplyRun single)
    {
        try
        {
            SessionPass? pass = SessionPass.Concerns(entry) && single.From > _sessionsBegunUpTo
                ? SessionPass.Begin(_sessions, single, _rules.Format > 0)
                : null;
            try
            {
                if (EntriesOf(single, entry.Kind == EntryKind.Normal ? 1 : 0, pass) is { } entries)
                {
                    entries.EffectiveVersion = _rules.Version;
                    _machine!.Apply(entries);
                }
            }
            finally
            {
                pass?.Complete(single);
            }

            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }
}
