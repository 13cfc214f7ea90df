using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Keeps the backup folder up to date with this node's streams, in one loop beside the actors. It never makes a stream wait: a folder that
/// fails or hangs only delays the loop. docs/internals/backups.md describes the design.
/// </summary>
[LogCategory("RaftActors.Backup")]
internal sealed class ContinuousBackup
{
    /// <summary>
    /// The most bytes of entries that one stream adds to a log file, so that a stream which catches up does not delay the others.
    /// </summary>
    private const long MaxStreamBytes = 16 << 20;

    /// <summary>The approximate limit on the entries of all streams in one log file, before compression.</summary>
    private const long MaxFileBytes = 64 << 20;

    /// <summary>The pause between two rounds of the backup loop, unless a backlog of entries waits or the folder fails.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How often the node reads from the backup folder what the other nodes have saved, while it has nothing to save itself. It is also the
    /// pause before a folder that has failed is tried again.
    /// </summary>
    private static readonly TimeSpan FolderReadInterval = TimeSpan.FromSeconds(3);

    /// <summary>An idle node writes a file this often, so that a restore can tell an idle stream from files that are missing.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A node that has announced that it takes a whole backup (a stream's complete state) writes a log file this often. That shows the
    /// other nodes that it is still alive, so that they do not take the same backup.
    /// </summary>
    private static readonly TimeSpan CopyingInterval = TimeSpan.FromSeconds(10);

    /// <summary>How often a node reads the folder while it has had nothing to back up yet, as after a restart without a quorum.</summary>
    private static readonly TimeSpan LeaderlessInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long after its start a node waits for its declared streams before it writes its first log file. It needs their incarnation IDs,
    /// which identify its disk, to recognize the subfolder that it wrote before the restart.
    /// </summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a stopping node waits for its last entries to be saved. This has to fit into a phase of coordinated shutdown.
    /// </summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly RaftStreams _node;
    private readonly BackupSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly BackupHealth _health;

    /// <summary>
    /// What the nodes of the cluster have saved, according to their latest log files. This node need not save that again.
    /// </summary>
    private readonly FolderView _view;

    /// <summary>
    /// Takes this node's whole backups in the background: copies of a stream's complete state, from which restores start.
    /// </summary>
    private readonly WholeBackups _wholes;

    /// <summary>The streams that this node should run but does not, and which its log files keep listing.</summary>
    private readonly DormantStreams _dormant;

    /// <summary>Detects a missing mount of the backup folder, and records on the node's own disk that backups are failing.</summary>
    private readonly FolderMemo _memo;

    /// <summary>Rereads this node's backup files in the background to find damage.</summary>
    private readonly FolderAudits _audits;

    /// <summary>When this backup loop was created, as a date in Unix milliseconds and on the node's clock.</summary>
    private readonly (long Date, TimeSpan Now) _started;

    /// <summary>
    /// The total bytes of the committed entries that all streams keep in memory until they are saved. Every <see cref="BackupTail"/> of the
    /// node updates this counter, so that they share one memory limit.
    /// </summary>
    private readonly StrongBox<long> _tailBytes = new();

    /// <summary>Streams that other threads have registered with <see cref="Add"/>, until the loop's next round takes them.</summary>
    private readonly ConcurrentQueue<RaftStream> _added = new();

    /// <summary>Completed by <see cref="StopAsync"/>, which wakes the loop for its final round.</summary>
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The backup state of each registered stream, including stopped ones whose last entries are not saved yet.</summary>
    private readonly List<StreamBackups> _streams = [];

    /// <summary>
    /// The paths of the whole backups whose files have been checked for existence. It is cleared whenever a new series (a folder of log
    /// files) begins, so that each file is checked once in a series, and not in every round.
    /// </summary>
    private readonly HashSet<string> _checkedWholes = [];

    /// <summary>
    /// The paths of the whole backups that a retention pass has read and found intact, so that later passes need not read them.
    /// </summary>
    private readonly HashSet<string> _intactWholes = [];

    /// <summary>The running <see cref="RunAsync"/>, which <see cref="StopAsync"/> waits for.</summary>
    private readonly Task _loop;

    /// <summary>The latest background pass that deletes expired files. The next one starts only when it has completed.</summary>
    private Task _retentionPass = Task.CompletedTask;

    /// <summary>Writes this node's log files. Null until the backup folder has been read, and this node's folder in it chosen.</summary>
    private SeriesWriter? _writer;

    /// <summary>When this process wrote its latest log file, on the node's clock; null before the first.</summary>
    private TimeSpan? _writtenAt;

    /// <summary>When the latest retention pass started, on the node's clock; null before the first.</summary>
    private TimeSpan? _retentionStartedAt;

    /// <summary>When the loop last began to read the backup folder, on the node's clock.</summary>
    private TimeSpan _folderReadAt;

    /// <summary>
    /// Set when a restore has placed a new hold file in the backup folder, and cleared when this node has written its next log file. It
    /// makes the node write that file at once, by which the restore sees that this cluster still runs.
    /// </summary>
    private bool _mustAnswerHold;

    /// <summary>
    /// True from a round that has thrown until a log file has been written again. Meanwhile the loop retries more slowly, and starts no
    /// whole backups or audits.
    /// </summary>
    private bool _hasFailed;

    /// <summary>
    /// True if the latest failed round found the disk full or low on space. Expired backup files are then still deleted, to free space,
    /// whereas any other failure suspends their deletion.
    /// </summary>
    private bool _isDiskFull;

    /// <summary>Starts the backup loop of a node on the thread pool, and connects its health to the node's status.</summary>
    public ContinuousBackup(RaftStreams node, BackupSettings settings)
    {
        _node = node;
        _settings = settings;
        _log = Logging.GetLogger(node.ActorSystem, this);
        _started = (Date, Now);
        _folderReadAt = Now;
        OldDisk = new OldDiskCheck(node, settings, _log);
        _view = new FolderView(settings.Folder, Date);
        _wholes = new WholeBackups(node);
        _dormant = new DormantStreams(node);
        _memo = new FolderMemo(node.Environment.StateDirectory, settings.Folder);
        _audits = new FolderAudits(settings, node.Environment.Clock, _log);
        _health = new BackupHealth(settings.Folder, node.Environment.Clock, _log);
        node.Environment.Resources.Backups = _health.Read;
        _loop = Task.Run(RunAsync);
    }

    /// <summary>
    /// The names of the node folders in the backup folder that are not known to be this cluster's, such as those of the cluster that it was
    /// restored from. This cluster's retention does not delete their files. Folders in which nothing was saved are left out.
    /// </summary>
    public string[] ForeignFolders => _view.ForeignWithData;

    /// <summary>Compares each member's log with the backup folder, before the member takes part.</summary>
    public OldDiskCheck OldDisk { get; }

    /// <summary>What the previous process has last written to the folder that this one continues; null if the folder is new.</summary>
    private NodeRows? FormerRows => Array.Find(_view.Cluster, node => node.Name == _writer?.Name);

    /// <summary>The time on the node's monotonic clock, for intervals.</summary>
    private TimeSpan Now => _node.Environment.Clock.Now;

    /// <summary>The node's date in Unix milliseconds, for the times that are written to the folder.</summary>
    private long Date => _node.Environment.Clock.Date.ToUnixTimeMilliseconds();

    /// <summary>Creates the buffer for a member's unsaved entries. All tails of the node share one memory limit.</summary>
    public BackupTail NewTail() => new(_tailBytes);

    /// <summary>Registers a stream, which the loop backs up from its next round on. Thread-safe.</summary>
    public void Add(RaftStream stream) => _added.Enqueue(stream);

    /// <summary>
    /// Ends the loop with a final round, which saves the last entries of the stopped streams. Waits at most <see cref="StopTimeout"/>.
    /// </summary>
    public async Task StopAsync()
    {
        _stopping.TrySetResult();
        await _loop.WaitAsync(StopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// The backup loop. It runs a round after each tick, or sooner if a whole backup ends or a backlog waits, until the node stops. A round
    /// that fails is reported to the health status, and retried.
    /// </summary>
    private async Task RunAsync()
    {
        bool isFinal = false;
        bool isBehind = false;
        while (!isFinal && !_node.ActorSystem.WhenTerminated.IsCompleted)
        {
            TimeSpan pause = _hasFailed ? FolderReadInterval : Tick;
            Task tick = isBehind ? Task.CompletedTask : Task.Delay(pause);
            await Task.WhenAny(tick, _wholes.NextCompletion ?? tick, _stopping.Task).ConfigureAwait(false);
            if (CopyState.Of(_node.ActorSystem).IsRehearsal)
            {
                // The node has joined a rehearsal, whose data must never get into a backup folder.
                _node.Environment.Resources.Backups = null;
                break;
            }

            isFinal = _stopping.Task.IsCompleted;
            try
            {
                isBehind = await RunOnceAsync(isFinal).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // Whatever the folder's file system throws, the next round tries again.
                isBehind = false;
                _hasFailed = true;
                _isDiskFull = StorageTrouble.IsFull(e) || _node.Environment.Resources.IsLow;
                _health.OnFailed(e.FullMessage());
                if (_streams.Exists(static stream => stream.Term > 0))
                {
                    await OwnThread.Run(_memo.OnFailed).ConfigureAwait(false);
                }
            }
        }

        _audits.End();
    }

    /// <summary>
    /// Runs one round of the loop: saves the entries that are due, starts whole backups, audits and the retention when it is their time,
    /// and publishes the backups' status.
    /// </summary>
    /// <returns>True if a backlog of entries may be left, so that the next round is due at once.</returns>
    private async Task<bool> RunOnceAsync(bool isFinal)
    {
        List<StreamBackups> streams = RefreshStreams();
        try
        {
            await OldDisk.ReviewAsync(streams).ConfigureAwait(false);
            if (_writer is null && streams.Count == 0 && Now - _folderReadAt >= LeaderlessInterval)
            {
                // A node that has restarted without a quorum has nothing to save, but its operator must learn if the folder has more.
                _folderReadAt = Now;
                await OwnThread.Run(() => _view.Refresh(null, long.MaxValue)).ConfigureAwait(false);
            }

            bool isBehind = false;
            if (MustReadFolder(streams, isFinal))
            {
                isBehind = await SaveAsync(streams, isFinal).ConfigureAwait(false);
            }

            if (_writtenAt is not null && !_hasFailed && !isFinal)
            {
                _wholes.StartNext(streams, _writer!);
                _audits.Advance(streams, _writer!, Date);
            }

            return isBehind;
        }
        finally
        {
            _streams.FindAll(static stream => stream.Stream.Definition.IsDeclared).ForEach(stream => stream.PublishBackedUp(_view));
            _health.Update(streams, _audits.Problem);
            StartRetentionIfDue(streams);
        }
    }

    /// <summary>
    /// Takes in newly registered streams and the results of whole backups, reads each member's position, and drops the stopped streams that
    /// have nothing left to save.
    /// </summary>
    /// <returns>The streams that have something to back up.</returns>
    private List<StreamBackups> RefreshStreams()
    {
        while (_added.TryDequeue(out RaftStream? stream))
        {
            CatalogKey? catalog = _node.Environment.Catalogs.Named(stream.Definition.Catalog)?.Key;
            _streams.Add(new StreamBackups(stream, catalog, _settings, _dormant, _log));
        }

        _wholes.CollectResults();
        List<StreamBackups> streams = _streams.FindAll(stream => stream.RefreshPosition());

        foreach (StreamBackups finished in _node.IsShuttingDown ? [] : _streams.FindAll(stream => stream.IsFinished))
        {
            if (finished.Rows.Last is { } row)
            {
                _dormant.Add(row);
            }

            _streams.Remove(finished);
            streams.Remove(finished);
            finished.End();
        }

        return streams;
    }

    /// <summary>
    /// True if this round has to read the folder and perhaps write to it: entries are due, the read interval has passed, or the node stops.
    /// The first time waits for the declared streams, by which the node recognizes its own folder.
    /// </summary>
    private bool MustReadFolder(List<StreamBackups> streams, bool isFinal)
    {
        TimeSpan now = Now;
        if (_writer is null)
        {
            bool mayChooseFolder = streams.Count > 0 && (isFinal || now - _started.Now >= StartTimeout || !IsStarting());
            if (!mayChooseFolder)
            {
                return false;
            }
        }

        return isFinal || now - _folderReadAt >= FolderReadInterval || streams.Exists(stream => stream.IsDue(now, isFinal));

        bool IsStarting() => _node.Environment.Absent.Names.Length > 0
            || _streams.Exists(stream => stream.Stream.Definition.IsDeclared && !stream.Stream.Link.Gate.HasRun);
    }

    /// <summary>
    /// Reads what the folder holds, and then writes one log file if entries are due, a stream has an urgent change, or it is time for a
    /// regular file.
    /// </summary>
    /// <returns>True if the file reached a size limit, so that the next one is due at once.</returns>
    private async Task<bool> SaveAsync(List<StreamBackups> streams, bool isFinal)
    {
        _health.OnBusy();
        TimeSpan now = Now;
        _folderReadAt = now;
        SeriesWriter writer = await OwnThread.Run(() => ReadFolder(streams, now, isFinal)).ConfigureAwait(false);
        bool isDue = streams.Exists(stream => stream.IsDue(now, isFinal));
        bool beginsSeries = writer.BeginsSeries(now);
        bool isRegular = _hasFailed || _mustAnswerHold || isFinal || beginsSeries || now - _writtenAt >= MaxPause(streams);
        if (!isDue && !isRegular && !streams.Exists(stream => stream.Rows.HasUrgentChange))
        {
            _health.OnWorked();
            return false;
        }

        // A row that says that nothing is behind it speaks for this time, so the positions are taken after it.
        long time = Date;
        List<byte[]> runs = [];
        List<(StreamBackups Stream, StreamRow Row)> rows = [];
        long bytes = 0;

        // While the folder fails, each attempt compresses only one run.
        long maxBytes = _hasFailed && !isFinal ? 1 : MaxFileBytes;
        foreach (StreamBackups stream in streams.Where(stream => stream.RefreshPosition()).OrderBy(stream => stream.UnsavedSince))
        {
            long share = stream.Leads || stream.IsDue(now, isFinal) ? Math.Min(maxBytes - bytes, MaxStreamBytes) : 0;
            if (await stream.Rows.NextAsync(share, beginsSeries, Now, runs).ConfigureAwait(false) is { } row)
            {
                rows.Add((stream, row));
                bytes += row.Runs?.Sum(run => (long)run.Size) ?? 0;
            }
        }

        _streams.ForEach(stream => stream.ListIfUnsaved(isFirstFile: _writtenAt is null));
        _dormant.Prune(streams, now - _started.Now < StartTimeout);
        if (rows.Count > 0 || isRegular)
        {
            LogHeader header = NewHeader(time, rows.Select(row => row.Row), beginsSeries);
            await OwnThread.Run(() =>
            {
                writer.Write(header, runs, now);
                if (beginsSeries || _hasFailed)
                {
                    _memo.OnWritten();
                }
            }).ConfigureAwait(false);
            rows.ForEach(row => row.Stream.Rows.OnWritten(row.Row));
            _dormant.OnWritten();
            _writtenAt = now;
            _hasFailed = false;
            _mustAnswerHold = false;
        }

        _health.OnWorked();
        return bytes >= Math.Min(maxBytes, MaxStreamBytes);
    }

    /// <summary>The time after which this node writes a log file even if it has nothing new to save.</summary>
    private static TimeSpan MaxPause(List<StreamBackups> streams)
    {
        if (streams.Exists(static stream => stream.NeedsConfirmation))
        {
            return FolderReadInterval;
        }

        return streams.Exists(static stream => stream.Claim.IsCopying) ? CopyingInterval : IdleInterval;
    }

    /// <summary>
    /// Builds the header of the next log file, with a row for each of the given streams. It adds the rows of the dormant streams, which
    /// should run here but do not, so that they are not taken for deleted. The writer fills in the file's number.
    /// </summary>
    private LogHeader NewHeader(long time, IEnumerable<StreamRow> rows, bool beginsSeries) => new()
    {
        Number = 0,
        Time = time,
        Started = _started.Date,
        Retention = (long)_settings.Retention.TotalMilliseconds,
        Address = _node.Settings.Nodes.GetValueOrDefault(_node.NodeId, ""),
        Peers = [.. _view.Cluster.Select(node => node.Name)],
        Streams = [.. rows, .. _dormant.NextRows(beginsSeries)],
        Stopped = _dormant.Stopped.ToArray() is [_, ..] stopped ? stopped : null,
    };

    /// <summary>
    /// Reads the other nodes' new log files, checks for lost files, and tells each stream which of its entries the folder already holds. It
    /// blocks, so it runs on a thread of its own.
    /// </summary>
    /// <returns>The writer for this node's folder.</returns>
    private SeriesWriter ReadFolder(List<StreamBackups> streams, TimeSpan now, bool isFinal)
    {
        _memo.RequireFolder();
        _audits.ForgetMissing();
        _mustAnswerHold |= _view.HasNewHold();
        string? lostNodeFolder = _view.Refresh(_writer?.Name, Date - (long)_settings.Retention.TotalMilliseconds);
        SeriesWriter writer = ChooseWriter(streams);
        StopRewoundMembers(streams);
        string? lostSeries = writer.FindLoss(now);
        if ((lostSeries ?? lostNodeFolder) is { } path)
        {
            BackupLogLines.FileLost(_log, path);
            _streams.ForEach(stream => stream.Saved.DistrustWholesBefore(Date));
        }

        if (writer.BeginsSeries(now))
        {
            _checkedWholes.Clear();
        }

        foreach (StreamBackups stream in streams)
        {
            stream.UpdateChain(_view.Cluster, now, Date, isFinal);
            DistrustWholeIfMissing(stream, now, isFinal);
        }

        return writer;
    }

    /// <summary>
    /// Returns the writer for this node's folder, and finds the other folders of the cluster. After a start, the node continues the folder
    /// that it wrote with the same disk. It begins a new one if there is none, or if an operator has given up the end of that folder's
    /// logs, so that two different logs are never mixed.
    /// </summary>
    private SeriesWriter ChooseWriter(List<StreamBackups> streams)
    {
        if (_writer is null)
        {
            NodeRows? previous = _view.FindOwn(_node.NodeId, _streams);
            Array.ForEach([.. previous?.Rows.Values.AsEnumerable() ?? []], _dormant.Add);
            _writer = NewWriter(previous?.Name);
        }

        _view.FindClusterFolders(_writer.Name, streams);
        if (FormerRows is { Last.Started: var started } own && IsGivenUp(own, started))
        {
            BackupLogLines.LossAccepted(_log, Path.Combine(_settings.Folder, own.Name));
            _writer = NewWriter(null);
            _dormant.Clear();
            _view.ForgetClusterFolders();
            _view.FindClusterFolders(_writer.Name, streams);
            streams.ForEach(stream => stream.ForgetChain());
        }

        return _writer;

        SeriesWriter NewWriter(string? name) => new(_settings, name ?? FolderLayout.NewNode(_node.NodeId), _node.Environment.Resources);

        bool IsGivenUp(NodeRows former, long since) => OldDisk.IsLossAccepted(since)
            || streams.Exists(stream => stream.IsRewound(former) && OldDisk.IsRepaired(since, stream.Members));
    }

    /// <summary>
    /// Stops the members that have started on an old copy of the disk while the folder could not be read, and takes them out of this round,
    /// so that their entries do not get into the folder. It blocks.
    /// </summary>
    private void StopRewoundMembers(List<StreamBackups> streams)
    {
        if (FormerRows is not { } own)
        {
            return;
        }

        if (_writtenAt is null && DiskRecord.OfReplaced(own, _view.ForeignRows) is { } replaced)
        {
            OldDisk.StopReplaced(streams, replaced);
        }

        foreach (StreamBackups rewound in streams.FindAll(stream => stream.IsRewound(own)))
        {
            OldDisk.OnFoundLate(rewound.Stream, DiskRecord.Of(own, []));
            streams.Remove(rewound);
        }
    }

    /// <summary>
    /// Checks, once in each series, that the file of a stream's whole backup still exists. If it is gone, the stream stops relying on it,
    /// and so gets a new one. It blocks.
    /// </summary>
    private void DistrustWholeIfMissing(StreamBackups stream, TimeSpan now, bool isFinal)
    {
        if (stream.Saved.Whole is not { } whole)
        {
            return;
        }

        bool isFirstCheck = _checkedWholes.Add(whole.Path);
        if (!isFirstCheck || File.Exists(whole.Path))
        {
            return;
        }

        // A leader may have died between writing the successor and announcing it.
        if (!_view.HasSuccessorOf(whole))
        {
            BackupLogLines.FileLost(_log, _settings.Folder);
        }

        stream.Saved.DistrustCurrentWhole();
        stream.UpdateChain(_view.Cluster, now, Date, isFinal);
    }

    /// <summary>
    /// Starts a background pass that deletes expired files and summarizes the series that have ended, at most once in each series interval.
    /// While the folder fails, nothing expires, unless the failure is a lack of disk space.
    /// </summary>
    private void StartRetentionIfDue(List<StreamBackups> streams)
    {
        if (_writer is null || streams.Count == 0 || _node.IsShuttingDown || !_retentionPass.IsCompleted)
        {
            return;
        }

        if ((_hasFailed && !_isDiskFull) || Now - _retentionStartedAt < _settings.SeriesInterval)
        {
            return;
        }

        Retention pass = NewRetentionPass(streams, _writer.Name);

        // A restore counts the retention from the newest file. A date that jumps ahead while the process runs expires nothing.
        TimeSpan elapsed = (_hasFailed ? Now : _writtenAt ?? _started.Now) - _started.Now;
        long date = Math.Min(Date, _started.Date + (long)elapsed.TotalMilliseconds);
        SeriesWriter? writer = _hasFailed || _writtenAt is null ? null : _writer;
        _retentionStartedAt = Now;
        _retentionPass = ExpireAsync();

        async Task ExpireAsync()
        {
            try
            {
                await OwnThread.Run(() =>
                {
                    pass.Run(date);
                    writer?.Summarize();
                }).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                BackupLogLines.NotExpired(_log, _settings.Folder, e.FullMessage());
            }
        }
    }

    /// <summary>
    /// Prepares a retention pass over all folders of this cluster. It uses the longest retention that a current member has, and keeps what
    /// the streams of any current member need.
    /// </summary>
    private Retention NewRetentionPass(List<StreamBackups> streams, string ownFolder)
    {
        HashSet<NodeId> members = [.. streams.SelectMany(stream => stream.Members).Select(member => member.Id), _node.NodeId];
        NodeRows[] others =
        [
            .. _view.Cluster.Where(node => node.Last is not null && node.Node != _node.NodeId && members.Contains(node.Node))
                .GroupBy(node => node.Node, (_, folders) => folders.MaxBy(node => node.Last!.Time)!),
        ];
        long longest = others.Select(node => node.Last!.Retention).Append((long)_settings.Retention.TotalMilliseconds).Max();
        return new Retention(
            _settings with { Retention = TimeSpan.FromMilliseconds(longest) },
            nodes: [.. _view.Cluster.Select(node => node.Name).Union([ownFolder])],
            members: [.. others.Select(node => node.Name), ownFolder],
            running: [.. others.SelectMany(node => node.Rows.Keys), .. streams.Select(stream => stream.Key), .. _dormant.Keys],
            _intactWholes);
    }
}
