using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Admission;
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
    /// <summary>The least time between two log lines about the restore's progress.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How far the operator's clock may be ahead of this node's. A moment that is further in the future is refused as a mistake.
    /// </summary>
    private static readonly TimeSpan MaxClockError = TimeSpan.FromMinutes(1);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(ConfiguredRestore));

    /// <summary>The moment to restore, formatted for messages.</summary>
    private readonly string _momentText = Moments.Text(restore.Until);

    /// <summary>
    /// When progress was last logged, on the node's clock. It starts one interval in the past, so that the first report is logged.
    /// </summary>
    private TimeSpan _reportedAt = environment.Clock.Now - ReportInterval;

    private RaftSettings Settings => environment.Settings;

    /// <summary>
    /// The folder in which the node records its restores. Throws if none is configured, because the node would then restore again at every
    /// start.
    /// </summary>
    private string StateDirectory => environment.StateDirectory is { Length: > 0 } folder
        ? folder
        : throw new RaftConfigurationException(
            CopyMarker.DirectoryKey, null, $"must be set for {RestoreSettings.UntilKey}, so that the node remembers its restore");

    /// <summary>
    /// This node's ID and the addresses of its cluster, as they are noted after a restore. The receipt outlives the node's disk, and keeps
    /// the same restore from being run again.
    /// </summary>
    private RestoreReceipt Receipt => new(Settings.NodeId.Value, Settings.Nodes.ToDictionary(n => n.Key.Value, n => n.Value))
    {
        Rehearsal = Settings.RestoreAs.Purpose == RestorePurpose.Rehearsal,
    };

    /// <summary>
    /// Where the <see cref="Receipt"/> outlives the node's disk: in its backup folder, or else beside the host's record. Null if there is
    /// neither, and for a rehearsal without a backup folder, which may well be repeated.
    /// </summary>
    private string? ReceiptFolder => Settings.Backup?.Folder ?? (Receipt.Rehearsal
        ? null
        : Path.GetDirectoryName(HostRecord.Of(system.Settings.Config, Settings, RunModes.Of(system, Settings))?.FilePath));

    /// <summary>
    /// Restores the node to the configured moment, unless there is a reason against it, which is logged. In both cases the moment is
    /// recorded as done, so that the setting has no effect at later starts.
    /// </summary>
    /// <exception cref="BackupException">The backups do not have the moment, or a folder cannot be used.</exception>
    /// <exception cref="RaftConfigurationException">A setting does not allow the restore.</exception>
    public async Task RunAsync()
    {
        try
        {
            RestoreRecord record = await OwnThread.Run(() => RestoreRecord.Read(StateDirectory)).ConfigureAwait(false);
            if (await OwnThread.Run(() => WhyNotRestore(record)).ConfigureAwait(false) is { } reason)
            {
                BackupLogLines.NotRestoredAgain(_log, Settings.NodeId, _momentText, reason);
                await OwnThread.Run(CopyState.Of(system).RequireConfiguredPurpose).ConfigureAwait(false);
            }
            else
            {
                if (Receipt.Rehearsal && record.Begun != restore.Until)
                {
                    await OwnThread.Run(CopyState.Of(system).RequireNoProductionData).ConfigureAwait(false);
                }

                await RestoreAsync(record).ConfigureAwait(false);
                await OwnThread.Run(WriteReceipt).ConfigureAwait(false);
            }

            // The moment counts as done even without a restore: the reason against it may pass, and the node has data by then.
            await (record.Done.Contains(restore.Until) ? Task.CompletedTask : OwnThread.Run(RecordDone)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"The restore to {_momentText} failed: {e.Message.TrimEnd('.')}.", e);
        }
    }

    /// <summary>Logs how much of a stream the restore has written, at most once in each <see cref="ReportInterval"/>.</summary>
    public void Report(BackupProgress value) =>
        Report($"writing stream {value.Stream.Label}: {value.Bytes >> 20} of {value.Stream.Bytes >> 20} MiB");

    /// <summary>
    /// Logs a line about the restore's progress, unless it is null or the last one was logged less than <see cref="ReportInterval"/> ago.
    /// </summary>
    private void Report(string? what)
    {
        if (what is not null && environment.Clock.Now - _reportedAt >= ReportInterval)
        {
            _reportedAt = environment.Clock.Now;
            BackupLogLines.RestoreProgress(_log, Settings.NodeId, what);
        }
    }

    /// <summary>
    /// Explains why this start must not restore the configured moment: it is done already, the node joins a running cluster, or a receipt
    /// forbids it. Null if the restore is to run, which an interrupted one always is.
    /// </summary>
    private string? WhyNotRestore(RestoreRecord record)
    {
        if (record.Done.Contains(restore.Until))
        {
            return "that has been done";
        }

        if (record.Begun == restore.Until)
        {
            return null;
        }

        if (Settings.Join)
        {
            return "it joins a running cluster";
        }

        return ReceiptFolder is { } folder ? Receipt.WhyNotAgain(folder, restore.Until) : null;
    }

    /// <summary>
    /// Verifies the configured source, which is a backup file or a backup folder, and writes its state at the configured moment into this
    /// node. Throws before anything is changed if the moment is in the future or the backups are incomplete.
    /// </summary>
    private async Task RestoreAsync(RestoreRecord record)
    {
        DateTimeOffset now = environment.Clock.Date;
        if (restore.Until > (now + MaxClockError).ToUnixTimeMilliseconds())
        {
            throw new RaftConfigurationException(
                RestoreSettings.UntilKey,
                _momentText,
                $"is in the future: it is {Moments.Text(now.ToUnixTimeMilliseconds())} on this node");
        }

        if (File.Exists(restore.From))
        {
            RestorePlan plan = await BackupFile.VerifyAsync([restore.From], null, CancellationToken.None).ConfigureAwait(false);
            if (plan.WhyIncomplete() is { } gaps)
            {
                throw gaps;
            }

            RestorePurpose ofFile = await DecidePurposeAsync(null, namesNoOtherSource: false).ConfigureAwait(false);
            await WriteAsync(record, plan, [], ofFile, restore.From).ConfigureAwait(false);
            return;
        }

        // If the source is one node's subfolder of a backup folder, it selects that node's history in the parent folder.
        string parent = Path.GetDirectoryName(restore.From) ?? "";
        string name = Path.GetFileName(restore.From);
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
            ThrowIfUnsafe(folder);
            bool isOwn = restore.IsOwnFolder || (namesHistory && parent == Settings.Backup?.Folder);
            RestorePurpose purpose = await DecidePurposeAsync(folder, isOwn).ConfigureAwait(false);
            string source = $"history {folder.Point.History.Name} in {restore.From}";
            string what = folder.Point.Target.Until is null
                ? $"the newest state of {source}, which ends at {Moments.Text(folder.Point.Moment)}. Nothing later is included"
                : $"the state at {_momentText}, from {source}";
            await WriteAsync(record, folder.Plan, folder.Undone, purpose, what).ConfigureAwait(false);
        }
    }

    /// <summary>Runs the <see cref="PurposeCheck"/> before the old data is moved, with what the node knows of past rehearsals.</summary>
    private async Task<RestorePurpose> DecidePurposeAsync(FolderRestore? folder, bool namesNoOtherSource)
    {
        RestorePurpose? asked = Settings.RestoreAs.Purpose;
        PurposeCheck check = new(Settings, Settings.NodeId, folder)
        {
            NamesNoOtherSource = namesNoOtherSource,
            HasRehearsed = asked is null && await OwnThread.Run(HasRehearsed).ConfigureAwait(false),
        };
        return await check.DecideAsync(asked, CancellationToken.None).ConfigureAwait(false);

        bool HasRehearsed() => CopyState.Of(system).IsRehearsal
            || (Settings.Backup is { } backup && (Receipt with { Rehearsal = true }).WhyNotAgain(backup.Folder, restore.Until) is not null);
    }

    /// <summary>
    /// Refuses a restore from a folder, before anything is changed, if the backups have gaps, if they end before the moment while this
    /// node's data may be newer, or if the nodes of a cluster would each restore from their own files.
    /// </summary>
    private void ThrowIfUnsafe(FolderRestore folder)
    {
        if (folder.WhyGaps is { } gaps)
        {
            throw new BackupException($"{gaps} Nothing was changed.") { Missing = folder.Point.Gaps };
        }

        if (folder.Point.Target.Until is null && FolderMemo.HasFailed(StateDirectory))
        {
            throw new BackupException(
                $"The backups end before {_momentText}, and this node's backups were failing when it stopped, so its data may be newer. "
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

    /// <summary>
    /// Writes a verified plan into this node's storage. First it moves the old data aside and records that the restore has begun, unless an
    /// interrupted start has already done so. <paramref name="what"/> describes the restored state for the log.
    /// </summary>
    private async Task WriteAsync(RestoreRecord record, RestorePlan plan, UndoneMigration[] undone, RestorePurpose purpose, string what)
    {
        DeclaredMembers declared = system.Settings.Setup.Get<DeclaredMembers>().GetOrElse(new());
        RestoreOptions options = new()
        {
            // A restore at other addresses, and a later restore of the same state, are other clusters.
            Label = $"{_momentText} {string.Join(' ', Settings.Nodes.OrderBy(node => node.Key).Select(node => node.Value))}",
            StreamMembers = declared.Streams.Where(stream => plan.Streams.Any(held => held.Id == stream.Key)).ToDictionary(),
            Undone = undone,
            Purpose = purpose,
            MayBeComplete = record.Begun == restore.Until,
        };

        // The constructor throws if the members are impossible, while the old data is still in place.
        _ = new RestoredCluster(plan, Settings.NodeId, Settings, options);
        string[] aside = options.MayBeComplete ? [] : await OwnThread.Run(MoveOldDataAside).ConfigureAwait(false);
        BackupLogLines.Restoring(_log, Settings.NodeId, aside is [] ? what : $"{what}. The old data is in {string.Join(", ", aside)}");
        await NodeRestore.RunAsync(system, () => Task.FromResult(plan), options, this, CancellationToken.None).ConfigureAwait(false);

        string[] MoveOldDataAside()
        {
            string[] moved = OldData.MoveAside(system.Settings.Config, environment, restore.Until);
            new RestoreRecord { Done = record.Done, Begun = restore.Until }.Write(StateDirectory);
            return moved;
        }
    }

    /// <summary>Leaves the <see cref="Receipt"/> of this restore in its folder, if there is one. A failure is only logged.</summary>
    private void WriteReceipt()
    {
        try
        {
            if (ReceiptFolder is { } folder)
            {
                Receipt.Write(folder, restore.Until);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A backup folder that fails never stops a node, and its health says so.
            BackupLogLines.NoReceipt(_log, Settings.NodeId, e.Message);
        }
    }

    /// <summary>Records in the state directory that the configured moment is done, so that no later start restores it again.</summary>
    private void RecordDone()
    {
        RestoreRecord record = RestoreRecord.Read(StateDirectory);
        (record with { Done = [.. record.Done, restore.Until], Begun = null }).Write(StateDirectory);
    }
}
