using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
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
    // A stream that catches up gets its share of each file, so that it does not delay the others.
    private const long MaxStreamBytes = 16 << 20;
    private const long MaxFileBytes = 64 << 20;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    /// <summary>How often a node looks at the folder while no entries wait.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(3);

    /// <summary>An idle node writes a file this often, so that a restore can tell an idle stream from files that are missing.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan CopyingInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LeaderlessInterval = TimeSpan.FromSeconds(5);

    /// <summary>How long the first file waits for the declared streams, by which the node recognizes its folder.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    /// <summary>It has to fit into a phase of Akka's coordinated shutdown.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly RaftStreams _node;
    private readonly BackupSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly BackupHealth _health;
    private readonly FolderView _view;
    private readonly WholeBackups _wholes;
    private readonly DormantStreams _dormant;
    private readonly FolderMemo _memo;
    private readonly FolderAudits _audits;
    private readonly (long Date, TimeSpan Now) _started;
    private readonly StrongBox<long> _tailBytes = new();
    private readonly ConcurrentQueue<RaftStream> _added = new();
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<StreamBackups> _all = [];
    private readonly HashSet<string> _foundWholes = [];
    private readonly HashSet<string> _intactWholes = [];
    private readonly Task _loop;
    private Task _expiring = Task.CompletedTask;
    private SeriesWriter? _writer;
    private TimeSpan? _writtenAt;
    private TimeSpan? _expiredAt;
    private TimeSpan _lookedAt;
    private bool _isAsked;
    private bool _hasFailed;
    private bool _isFull;

    public ContinuousBackup(RaftStreams node, BackupSettings settings)
    {
        (_node, _settings, _log) = (node, settings, Logging.GetLogger(node.ActorSystem, this));
        (_started, _lookedAt) = ((Date, Now), Now);
        (_view, _wholes, _dormant) = (new FolderView(settings.Folder, Date), new WholeBackups(node), new DormantStreams(node));
        _memo = new FolderMemo(node.Environment.StateDirectory, settings.Folder);
        _audits = new FolderAudits(settings, node.Environment.Clock, _log);
        _health = new BackupHealth(settings.Folder, node.Environment.Clock, _log);
        node.Environment.Resources.Backups = _health.Read;
        _loop = Task.Run(RunAsync);
    }

    /// <inheritdoc cref="FolderView.Foreign"/>
    public string[] ForeignFolders => _view.Foreign;

    private TimeSpan Now => _node.Environment.Clock.Now;

    private long Date => _node.Environment.Clock.Date.ToUnixTimeMilliseconds();

    public BackupTail NewTail() => new(_tailBytes);

    /// <summary>Thread-safe.</summary>
    public void Add(RaftStream stream) => _added.Enqueue(stream);

    /// <summary>Saves what the streams, which have stopped, committed last.</summary>
    public async Task StopAsync()
    {
        _stopping.TrySetResult();
        await _loop.WaitAsync(StopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        for (bool isFinal = false, isBehind = false; !isFinal && !_node.ActorSystem.WhenTerminated.IsCompleted;)
        {
            Task tick = isBehind ? Task.CompletedTask : Task.Delay(_hasFailed ? LookInterval : Tick);
            await Task.WhenAny(tick, _wholes.Next ?? tick, _stopping.Task).ConfigureAwait(false);
            isFinal = _stopping.Task.IsCompleted;
            try
            {
                isBehind = await RunOnceAsync(isFinal).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // Whatever the folder's file system throws, the next round tries again.
                (isBehind, _hasFailed, _isFull) = (false, true, StorageTrouble.IsFull(e) || _node.Environment.Resources.IsLow);
                _health.OnFailed(e.FullMessage());
                if (_all.Exists(static stream => stream.Term > 0))
                {
                    await OwnThread.Run(_memo.OnFailed).ConfigureAwait(false);
                }
            }
        }

        _audits.End();
    }

    /// <summary>True if the next round is due at once.</summary>
    private async Task<bool> RunOnceAsync(bool isFinal)
    {
        List<StreamBackups> streams = Survey();
        try
        {
            if (_writer is null && streams.Count == 0 && Now - _lookedAt >= LeaderlessInterval)
            {
                // A node that has restarted without a quorum has nothing to save, but its operator must learn if the folder has more.
                _lookedAt = Now;
                await OwnThread.Run(() => _view.Refresh(null, long.MaxValue)).ConfigureAwait(false);
            }

            bool isBehind = MustLook(streams, isFinal) && await SaveAsync(streams, isFinal).ConfigureAwait(false);
            if (_writtenAt is not null && !_hasFailed && !isFinal)
            {
                _wholes.Continue(streams, _writer!);
                _audits.Continue(streams, _writer!, Date);
            }

            return isBehind;
        }
        finally
        {
            _all.FindAll(static stream => stream.Stream.Definition.IsDeclared).ForEach(stream => stream.PublishBackedUp(_view));
            _health.Review(streams, _audits.Problem);
            Expire(streams);
        }
    }

    /// <summary>The streams that have something to back up.</summary>
    private List<StreamBackups> Survey()
    {
        while (_added.TryDequeue(out RaftStream? stream))
        {
            CatalogKey? catalog = _node.Environment.Catalogs.Named(stream.Definition.Catalog)?.Key;
            _all.Add(new StreamBackups(stream, catalog, _settings, _dormant, _log));
        }

        _wholes.Collect();
        List<StreamBackups> streams = _all.FindAll(stream => stream.Update());

        foreach (StreamBackups over in _node.IsShuttingDown ? [] : _all.FindAll(stream => stream.IsOver))
        {
            if (over.LastRow is { } row)
            {
                _dormant.Add(row);
            }

            _all.Remove(over);
            streams.Remove(over);
            over.End();
        }

        return streams;
    }

    private bool MustLook(List<StreamBackups> streams, bool isFinal)
    {
        TimeSpan now = Now;
        bool mayWrite = _writer is not null || (streams.Count > 0 && (isFinal || now - _started.Now >= StartTimeout || !IsStarting()));
        return mayWrite && (isFinal || now - _lookedAt >= LookInterval || streams.Exists(s => s.IsDue(now, isFinal)));

        bool IsStarting() =>
            _node.Environment.Absent.Names.Length > 0 || _all.Exists(s => s.Stream.Definition.IsDeclared && !s.Stream.Link.Gate.HasRun);
    }

    /// <summary>Learns what the folder holds, and adds a file if one is due. True if another is due at once.</summary>
    private async Task<bool> SaveAsync(List<StreamBackups> streams, bool isFinal)
    {
        _health.OnBusy();
        TimeSpan now = _lookedAt = Now;
        SeriesWriter writer = await OwnThread.Run(() => Look(streams, now, isFinal)).ConfigureAwait(false);
        bool isDue = streams.Exists(stream => stream.IsDue(now, isFinal));
        bool beginsSeries = writer.BeginsSeries(now);
        TimeSpan interval = streams.Exists(stream => stream.IsCopying) ? CopyingInterval : IdleInterval;
        bool isRegular = _hasFailed || _isAsked || isFinal || beginsSeries || now - _writtenAt >= interval;
        if (!isDue && !isRegular && !streams.Exists(stream => stream.HasNews))
        {
            _health.OnWorked();
            return false;
        }

        // A row that says that nothing is behind it speaks for this time, so the positions are taken after it.
        (long time, List<byte[]> runs, List<(StreamBackups Stream, StreamRow Row)> rows, long bytes) = (Date, [], [], 0);

        // While the folder fails, each attempt compresses only one run.
        long room = _hasFailed && !isFinal ? 1 : MaxFileBytes;
        foreach (StreamBackups stream in streams.Where(stream => stream.Update()).OrderBy(stream => stream.UnsavedSince))
        {
            long share = stream.Leads || stream.IsDue(now, isFinal) ? Math.Min(room - bytes, MaxStreamBytes) : 0;
            if (await stream.NextRowAsync(share, beginsSeries, Now, runs).ConfigureAwait(false) is { } row)
            {
                rows.Add((stream, row));
                bytes += row.Runs?.Sum(run => (long)run.Size) ?? 0;
            }
        }

        _dormant.Review(streams, now - _started.Now < StartTimeout);
        if (rows.Count > 0 || isRegular)
        {
            LogHeader header = new()
            {
                Number = 0,
                Time = time,
                Started = _started.Date,
                Retention = (long)_settings.Retention.TotalMilliseconds,
                Peers = [.. _view.Cluster.Select(node => node.Name)],
                Streams = [.. rows.Select(row => row.Row), .. _dormant.NextRows(beginsSeries)],
                Stopped = _dormant.Stopped.ToArray() is [_, ..] stopped ? stopped : null,
            };
            await OwnThread.Run(() =>
            {
                writer.Write(header, runs, now);
                if (beginsSeries || _hasFailed)
                {
                    _memo.OnWritten();
                }
            }).ConfigureAwait(false);
            rows.ForEach(row => row.Stream.OnWritten(row.Row));
            _dormant.OnWritten();
            (_writtenAt, _hasFailed, _isAsked) = (now, false, false);
        }

        _health.OnWorked();
        return bytes >= Math.Min(room, MaxStreamBytes);
    }

    /// <summary>Brings the streams' chains up to date with the folder. It blocks.</summary>
    private SeriesWriter Look(List<StreamBackups> streams, TimeSpan now, bool isFinal)
    {
        _memo.RequireFolder();
        _audits.ForgetMissing();

        // By the file that follows, a restore knows that this cluster still runs.
        _isAsked |= _view.HasNewHold();
        string? lost = _view.Refresh(_writer?.Name, Date - (long)_settings.Retention.TotalMilliseconds);
        if (_writer is null)
        {
            NodeRows? previous = _view.FindOwn(_node.NodeId, streams);
            Array.ForEach([.. previous?.Rows.Values.AsEnumerable() ?? []], _dormant.Add);
            _writer = NewWriter(previous?.Name);
        }

        _view.Recognize(_writer.Name, streams);
        if (Array.Find(_view.Cluster, node => node.Name == _writer.Name) is { } own && streams.Exists(stream => stream.IsRewound(own)))
        {
            BackupLogLines.Rewound(_log, _settings.Folder);
            _node.Environment.Resources.RewoundFrom = DateTimeOffset.FromUnixTimeMilliseconds(own.Last!.Time);
            _writer = NewWriter(null);
            _dormant.Clear();
            _view.Reset();
            _view.Recognize(_writer.Name, streams);
            streams.ForEach(stream => stream.Forget());
        }

        if ((_writer.FindLoss(now) ?? lost) is { } path)
        {
            BackupLogLines.FileLost(_log, path);
            _all.ForEach(stream => stream.Distrust(Date));
        }

        if (_writer.BeginsSeries(now))
        {
            _foundWholes.Clear();
        }

        foreach (StreamBackups stream in streams)
        {
            stream.Adopt(_view.Cluster, now, Date, isFinal);
            if (stream.Whole is { } whole && _foundWholes.Add(whole.Path) && !File.Exists(whole.Path))
            {
                // A leader may have died between writing the successor and announcing it.
                if (!_view.HasSuccessorOf(whole))
                {
                    BackupLogLines.FileLost(_log, _settings.Folder);
                }

                stream.DistrustWhole();
                stream.Adopt(_view.Cluster, now, Date, isFinal);
            }
        }

        return _writer;

        SeriesWriter NewWriter(string? name) => new(_settings, name ?? FolderLayout.NewNode(_node.NodeId), _node.Environment.Resources);
    }

    /// <summary>
    /// Begins a pass of the retention if it is time, and summarizes the series that have ended. While nothing is added, nothing expires,
    /// unless space has run out.
    /// </summary>
    private void Expire(List<StreamBackups> streams)
    {
        if (_writer is null || streams.Count == 0 || _node.IsShuttingDown || !_expiring.IsCompleted
            || (_hasFailed && !_isFull) || Now - _expiredAt < _settings.SeriesInterval)
        {
            return;
        }

        HashSet<NodeId> ids = [.. streams.SelectMany(stream => stream.Members).Select(member => member.Id), _node.NodeId];
        NodeRows[] others =
        [
            .. _view.Cluster.Where(node => node.Last is not null && node.Node != _node.NodeId && ids.Contains(node.Node))
                .GroupBy(node => node.Node, (_, folders) => folders.MaxBy(node => node.Last!.Time)!),
        ];
        long longest = others.Select(node => node.Last!.Retention).Append((long)_settings.Retention.TotalMilliseconds).Max();
        Retention pass = new(
            _settings with { Retention = TimeSpan.FromMilliseconds(longest) },
            [.. _view.Cluster.Select(node => node.Name).Union([_writer.Name])],
            [.. others.Select(node => node.Name), _writer.Name],
            [.. others.SelectMany(node => node.Rows.Keys), .. streams.Select(stream => stream.Key), .. _dormant.Keys],
            _intactWholes);

        // A restore counts the retention from the newest file. A date that jumps ahead while the process runs expires nothing.
        TimeSpan elapsed = (_hasFailed ? Now : _writtenAt ?? _started.Now) - _started.Now;
        long date = Math.Min(Date, _started.Date + (long)elapsed.TotalMilliseconds);
        SeriesWriter? writer = _hasFailed || _writtenAt is null ? null : _writer;
        (_expiredAt, _expiring) = (Now, ExpireAsync());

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
}
