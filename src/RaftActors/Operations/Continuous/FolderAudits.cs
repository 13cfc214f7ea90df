using System.Diagnostics.CodeAnalysis;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Runs one <see cref="FolderAudit"/> after another, and acts on the damage. Only for the loop of the writer.</summary>
[SuppressMessage("Design", "CA1001", Justification = "End disposes of the pass, when its step has returned.")]
internal sealed class FolderAudits(BackupSettings settings, RaftClock clock, ILoggingAdapter log)
{
    private static readonly TimeSpan StepInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartDelay = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, FolderAudit.Damage> _known = new(StringComparer.Ordinal);
    private readonly HashSet<string> _foundInPass = [];
    private Task<Result>? _step;
    private FolderAudit? _pass;
    private TimeSpan _passBegan;
    private TimeSpan _dueAt = clock.Now + (settings.SeriesInterval < StartDelay ? settings.SeriesInterval : StartDelay);

    /// <summary>Null while no file is known to be damaged.</summary>
    public string? Problem => _known.Values.FirstOrDefault() is { } first
        ? $"{first.Reason}{(_known.Count > 1 ? $" So are {_known.Count - 1} more files." : "")} New whole backups protect the newest "
            + "state, but some earlier moments may be lost. This warning ends when the file expires, or you move it away"
        : null;

    /// <summary>Takes the result of the last step, and begins the next if it is due.</summary>
    public void Continue(List<StreamBackups> streams, SeriesWriter writer, long date)
    {
        if (_step is { IsCompleted: true })
        {
            // If the folder fails, the writer reports that, and the pass is repeated later.
            Take(_step.IsCompletedSuccessfully ? _step.Result : new([], HasEnded: true), streams);
            _step = null;
        }

        if (_step is not null || clock.Now < _dueAt)
        {
            return;
        }

        if (_pass is null)
        {
            WholeFile[] adopted = [.. streams.Where(stream => stream.Leads).Select(stream => stream.Whole).OfType<WholeFile>()
                .Where(whole => !whole.Path.StartsWith(writer.Folder, StringComparison.Ordinal))];
            _pass = new FolderAudit(settings, writer.Folder, adopted, date);
            _passBegan = clock.Now;
        }

        FolderAudit pass = _pass;
        _step = OwnThread.Run(() =>
        {
            List<FolderAudit.Damage> found = [];
            return new Result(found, HasEnded: !pass.Step(found));
        });
    }

    /// <summary>Forgets the damaged files that are gone. It blocks.</summary>
    public void ForgetMissing() => Array.ForEach([.. _known.Keys.Where(path => !File.Exists(path))], path => _known.Remove(path));

    /// <summary>Closes the file that is being read.</summary>
    public void End() => _ = (_step ?? Task.CompletedTask).ContinueWith(_ => _pass?.Dispose(), TaskScheduler.Default);

    private void Take(Result result, List<StreamBackups> streams)
    {
        foreach (FolderAudit.Damage damage in result.Found)
        {
            _foundInPass.Add(damage.Path);
            if (_known.TryAdd(damage.Path, damage))
            {
                BackupLogLines.FileDamaged(log, damage.Reason);
                streams.FindAll(stream => damage.Streams?.Contains(stream.Key) != false).ForEach(s => s.Distrust(damage.Time + 1));
            }
        }

        _dueAt = clock.Now + StepInterval;
        if (result.HasEnded)
        {
            Array.ForEach([.. _known.Keys.Except(_foundInPass)], path => _known.Remove(path));
            TimeSpan pause = Backoff.AfterAttempt(clock.Now - _passBegan, settings.SeriesInterval);
            _dueAt = _passBegan + (pause < settings.WholeInterval ? pause : settings.WholeInterval);
            _foundInPass.Clear();
            _pass!.Dispose();
            _pass = null;
        }
    }

    private sealed record Result(List<FolderAudit.Damage> Found, bool HasEnded);
}
