using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.Continuous;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Restoring;

/// <summary>
/// The restore that a node's <see cref="RestoreSettings"/> ask for, before its first stream starts. The old data stays in place until the
/// backups have been verified, and the next start continues after a kill at any point.
/// </summary>
[LogCategory("RaftActors.Backup")]
internal sealed class ConfiguredRestore(ExtendedActorSystem system, NodeEnvironment environment, RestoreSettings restore)
    : IProgress<BackupProgress>
{
    private static readonly TimeSpan ReportEvery = TimeSpan.FromSeconds(10);

    /// <summary>The operator's clock may be so far ahead of this node's.</summary>
    private static readonly TimeSpan MaxClockError = TimeSpan.FromMinutes(1);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(ConfiguredRestore));
    private readonly string _moment = Moments.Text(restore.Until);
    private TimeSpan _reportedAt = environment.Clock.Now - ReportEvery;

    private RaftSettings Settings => environment.Settings;

    private string StateDirectory => environment.StateDirectory is { Length: > 0 } folder ? folder : throw new RaftConfigurationException(
        CopyMarker.DirectoryKey, null, $"must be set for {RestoreSettings.UntilKey}, so that the node remembers its restore");

    private RestoreReceipt Receipt => new(Settings.NodeId.Value, Settings.Nodes.ToDictionary(n => n.Key.Value, n => n.Value));

    /// <exception cref="BackupException">The backups do not have the moment, or a folder cannot be used.</exception>
    /// <exception cref="RaftConfigurationException">A setting does not allow it.</exception>
    public async Task RunAsync()
    {
        try
        {
            RestoreRecord record = await OwnThread.Run(() => RestoreRecord.Read(StateDirectory)).ConfigureAwait(false);
            if (await OwnThread.Run(() => WhyNot(record)).ConfigureAwait(false) is { } reason)
            {
                BackupLogLines.NotRestoredAgain(_log, Settings.NodeId, _moment, reason);
            }
            else
            {
                await RestoreAsync(record).ConfigureAwait(false);
                await OwnThread.Run(WriteReceipt).ConfigureAwait(false);
            }

            // Also without a restore: the reason against it may pass, and the node has data by then.
            await (record.Done.Contains(restore.Until) ? Task.CompletedTask : OwnThread.Run(NoteDone)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"The restore to {_moment} failed: {e.Message.TrimEnd('.')}.", e);
        }
    }

    public void Report(BackupProgress value) =>
        Report($"writing stream {value.Stream.Label}: {value.Bytes >> 20} of {value.Stream.Bytes >> 20} MiB");

    private void Report(string? what)
    {
        if (what is not null && environment.Clock.Now - _reportedAt >= ReportEvery)
        {
            _reportedAt = environment.Clock.Now;
            BackupLogLines.RestoreProgress(_log, Settings.NodeId, what);
        }
    }

    private string? WhyNot(RestoreRecord record) => record.Done.Contains(restore.Until) ? "that has been done"
        : record.Begun == restore.Until ? null
        : Settings.Join ? "it joins a running cluster"
        : Settings.Backup is { } backup ? Receipt.WhyNotAgain(backup.Folder, restore.Until)
        : null;

    private async Task RestoreAsync(RestoreRecord record)
    {
        DateTimeOffset now = environment.Clock.Date;
        if (restore.Until > (now + MaxClockError).ToUnixTimeMilliseconds())
        {
            throw new RaftConfigurationException(
                RestoreSettings.UntilKey, _moment, $"is in the future: it is {Moments.Text(now.ToUnixTimeMilliseconds())} on this node");
        }

        if (File.Exists(restore.From))
        {
            RestorePlan plan = await BackupFile.VerifyAsync([restore.From], null, CancellationToken.None).ConfigureAwait(false);
            await WriteAsync(record, plan.WhyIncomplete() is { } gaps ? throw gaps : plan, [], restore.From).ConfigureAwait(false);
            return;
        }

        // A node's folder stands for its history.
        string parent = Path.GetDirectoryName(restore.From) ?? "", name = Path.GetFileName(restore.From);
        bool namesHistory = FolderLayout.IsNode(name);
        RestoreTarget target = new()
        {
            Until = restore.Until,
            MayBeAfterEnd = true,
            IsForSeveralNodes = Settings.Nodes.Count > 1,
            History = namesHistory ? name : null,
        };
        FolderRestore folder = await FolderRestore
            .OpenAsync([namesHistory ? parent : restore.From], target, now, Report, CancellationToken.None).ConfigureAwait(false);
        await using (folder.ConfigureAwait(false))
        {
            Check(folder);
            string source = $"history {folder.Point.History.Name} in {restore.From}";
            string what = folder.Point.Target.Until is null
                ? $"the newest state of {source}, which ends at {Moments.Text(folder.Point.Moment)}. Nothing later is included"
                : $"the state at {_moment}, from {source}";
            await WriteAsync(record, folder.Plan, folder.Undone, what).ConfigureAwait(false);
        }
    }

    private void Check(FolderRestore folder)
    {
        if (folder.WhyGaps is { } gaps)
        {
            throw new BackupException($"{gaps} Nothing was changed.") { Missing = folder.Point.Gaps };
        }

        if (folder.Point.Target.Until is null && FolderMemo.HasFailed(StateDirectory))
        {
            throw new BackupException(
                $"The backups end before {_moment}, and this node's backups were failing when it stopped, so its data may be newer. "
                + "Nothing was changed. Start without this setting until the backups work again, or accept the loss with the time "
                + $"{Moments.Text(folder.Point.Moment)}.");
        }

        if (restore.IsOwnFolder && Settings.Nodes.Count > 1 && folder.Point.History.Nodes.DistinctBy(node => node.Id).Count() == 1)
        {
            throw new RaftConfigurationException(
                RestoreSettings.FromKey,
                null,
                $"must be set, because {restore.From} has the files of one node only. All nodes need the same files to form a cluster. "
                + "If each has a backup folder of its own, copy those into one folder, and name that");
        }
    }

    private async Task WriteAsync(RestoreRecord record, RestorePlan plan, UndoneMigration[] undone, string what)
    {
        DeclaredMembers declared = system.Settings.Setup.Get<DeclaredMembers>().GetOrElse(new());
        RestoreOptions options = new()
        {
            // A rehearsal at other addresses, and a later restore of the same state, are other clusters.
            Label = $"{_moment} {string.Join(' ', Settings.Nodes.OrderBy(node => node.Key).Select(node => node.Value))}",
            StreamMembers = declared.Streams.Where(stream => plan.Streams.Any(held => held.Id == stream.Key)).ToDictionary(),
            Undone = undone,
            MayBeComplete = record.Begun == restore.Until,
        };

        // It throws if the members are impossible, while the old data is still in place.
        _ = new RestoredCluster(plan, Settings.NodeId, Settings, options);
        string[] aside = options.MayBeComplete ? [] : await OwnThread.Run(Begin).ConfigureAwait(false);
        BackupLogLines.Restoring(_log, Settings.NodeId, aside is [] ? what : $"{what}. The old data is in {string.Join(", ", aside)}");
        await NodeRestore.RunAsync(system, () => Task.FromResult(plan), options, this, CancellationToken.None).ConfigureAwait(false);

        string[] Begin()
        {
            string[] moved = OldData.MoveAside(system.Settings.Config, environment, restore.Until);
            new RestoreRecord { Done = record.Done, Begun = restore.Until }.Write(StateDirectory);
            return moved;
        }
    }

    private void WriteReceipt()
    {
        try
        {
            if (Settings.Backup is { } backup)
            {
                Receipt.Write(backup.Folder, restore.Until);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A backup folder that fails never stops a node, and its health says so.
            BackupLogLines.NoReceipt(_log, Settings.NodeId, e.Message);
        }
    }

    private void NoteDone()
    {
        RestoreRecord record = RestoreRecord.Read(StateDirectory);
        (record with { Done = [.. record.Done, restore.Until], Begun = null }).Write(StateDirectory);
    }
}
