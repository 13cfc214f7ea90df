using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Runs one <see cref="FolderAudit"/> after another in the background. Damage is logged, and makes the affected streams take new whole
/// backups. Only the backup loop uses it.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "End disposes of the pass, when its step has returned.")]
internal sealed class FolderAudits(BackupSettings settings, RaftClock clock, ILoggingAdapter log)
{
    /// <summary>The pause between two steps of an audit, each of which reads a few megabytes.</summary>
    private static readonly TimeSpan StepInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long after the node's start it first rereads its backup files to find damage. A shorter series interval takes its place.
    /// </summary>
    private static readonly TimeSpan StartDelay = TimeSpan.FromMinutes(1);

    /// <summary>The files known to be damaged, by path. One is removed when it is gone, or a complete pass no longer reports it.</summary>
    private readonly SortedDictionary<string, FolderAudit.Damage> _damaged = new(StringComparer.Ordinal);

    /// <summary>
    /// The paths of the damaged files that the current pass over the backup files has reported so far. At its end, damage that it has not
    /// found again is forgotten.
    /// </summary>
    private readonly HashSet<string> _foundInPass = [];

    /// <summary>The step that runs on its own thread, until its result has been processed; null between steps.</summary>
    private Task<StepResult>? _step;

    /// <summary>The current pass over all files; null between passes.</summary>
    private FolderAudit? _pass;

    /// <summary>When the current pass began, on the node's clock. Its duration determines the pause before the next.</summary>
    private TimeSpan _passBegan;

    /// <summary>The time on the node's clock from which the next step, or the next pass, may begin.</summary>
    private TimeSpan _dueAt = clock.Now + (settings.SeriesInterval < StartDelay ? settings.SeriesInterval : StartDelay);

    /// <summary>The health warning about damaged backup files; null while none is known.</summary>
    public string? Problem
    {
        get
        {
            if (_damaged.Values.FirstOrDefault() is not { } first)
            {
                return null;
            }

            string others = _damaged.Count > 1 ? $" So are {_damaged.Count - 1} more files." : "";
            return $"{first.Reason}{others} New whole backups protect the newest "
                + "state, but some earlier moments may be lost. This warning ends when the file expires, or you move it away";
        }
    }

    /// <summary>
    /// Processes the result of a finished audit step, and starts the next step on its own thread if it is due. A new pass also covers the
    /// whole backups in other nodes' folders that the streams led by this node rely on.
    /// </summary>
    public void Advance(List<StreamBackups> streams, SeriesWriter writer, long date)
    {
        if (_step is { IsCompleted: true })
        {
            // If the folder fails, the writer reports that, and the pass is repeated later.
            OnStepEnded(_step.IsCompletedSuccessfully ? _step.Result : new([], HasEnded: true), streams);
            _step = null;
        }

        if (_step is not null || clock.Now < _dueAt)
        {
            return;
        }

        if (_pass is null)
        {
            WholeFile[] adopted = [.. streams.Where(stream => stream.Leads).Select(stream => stream.Saved.Whole).OfType<WholeFile>()
                .Where(whole => !whole.Path.StartsWith(writer.Folder, StringComparison.Ordinal))];
            _pass = new FolderAudit(settings, writer.Folder, adopted, date);
            _passBegan = clock.Now;
        }

        FolderAudit pass = _pass;
        _step = OwnThread.Run(() =>
        {
            List<FolderAudit.Damage> found = [];
            return new StepResult(found, HasEnded: !pass.Step(found));
        });
    }

    /// <summary>Forgets the damaged files that have expired or been moved away, which ends their health warning. It blocks.</summary>
    public void ForgetMissing() => Array.ForEach([.. _damaged.Keys.Where(path => !File.Exists(path))], path => _damaged.Remove(path));

    /// <summary>Disposes of the current pass once its running step has returned, which closes the file that is being read.</summary>
    public void End() => _ = (_step ?? Task.CompletedTask).ContinueWith(_ => _pass?.Dispose(), TaskScheduler.Default);

    /// <summary>
    /// Handles the result of one audit step: logs newly found damage, and schedules the next step or pass. The affected streams stop
    /// relying on their whole backups up to the damaged file's time, and so take new ones.
    /// </summary>
    private void OnStepEnded(StepResult result, List<StreamBackups> streams)
    {
        foreach (FolderAudit.Damage damage in result.Found)
        {
            _foundInPass.Add(damage.Path);
            if (_damaged.TryAdd(damage.Path, damage))
            {
                BackupLogLines.FileDamaged(log, damage.Reason);
                List<StreamBackups> affected = streams.FindAll(stream => damage.Streams is null || damage.Streams.Contains(stream.Key));
                affected.ForEach(stream => stream.Saved.DistrustWholesBefore(damage.Time + 1));
            }
        }

        _dueAt = clock.Now + StepInterval;
        if (result.HasEnded)
        {
            EndPass();
        }
    }

    /// <summary>
    /// Forgets the damage that the finished pass has not found again, and schedules the next pass. The longer this one took, the later the
    /// next begins, but at most one whole-backup interval after this one began.
    /// </summary>
    private void EndPass()
    {
        Array.ForEach([.. _damaged.Keys.Except(_foundInPass)], path => _damaged.Remove(path));
        TimeSpan pause = Backoff.AfterAttempt(clock.Now - _passBegan, settings.SeriesInterval);
        _dueAt = _passBegan + (pause < settings.WholeInterval ? pause : settings.WholeInterval);
        _foundInPass.Clear();
        _pass!.Dispose();
        _pass = null;
    }

    /// <summary>The damaged files that one audit step has found, and whether that step has ended the pass.</summary>
    private sealed record StepResult(List<FolderAudit.Damage> Found, bool HasEnded);
}
