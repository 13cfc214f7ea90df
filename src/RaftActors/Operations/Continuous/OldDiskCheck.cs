using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Finds out whether a node has started on an old copy of its disk. Before a member takes part, its log is compared with what the node has
/// last recorded of it in the backup folder. A finding is kept on the node's own disk until that member has caught up, so that it survives
/// a restart during which the folder cannot be read. Thread-safe.
/// </summary>
internal sealed class OldDiskCheck
{
    /// <summary>How long all members together wait for the backup folder. If it answers later, the backup loop compares.</summary>
    private static readonly TimeSpan FolderTimeout = TimeSpan.FromSeconds(5);

    private readonly RaftStreams _node;
    private readonly BackupSettings _settings;
    private readonly ILoggingAdapter _log;

    /// <summary>The reading of the backup folder, and the end of the wait for it. The first check starts them.</summary>
    private readonly Lazy<(Task<DiskRecord[]> Records, Task Waited)> _backups;

    /// <summary>The reading of <see cref="_kept"/> and <see cref="_repairedAt"/>. The first check starts it, after any restore.</summary>
    private readonly Lazy<Task> _ownDisk;

    /// <summary>The incarnation IDs of the journals on this disk that have been looked at, by stream id; 0 for an empty journal.</summary>
    private readonly ConcurrentDictionary<uint, ulong> _incarnations = new();

    /// <summary>Guards changes of <see cref="_kept"/>, and the writing of its file. It is taken only on threads that may block.</summary>
    private readonly object _keeping = new();

    /// <summary>The record by which members were found to be behind; null if none was.</summary>
    private volatile DiskRecord? _kept;

    /// <summary>When <c>raftactors journal repair</c> last cut this node's log, in Unix milliseconds; null if it never has.</summary>
    private long? _repairedAt;

    /// <exception cref="RaftConfigurationException">The settings accept losses that have not happened yet.</exception>
    public OldDiskCheck(RaftStreams node, BackupSettings settings, ILoggingAdapter log)
    {
        DateTimeOffset now = node.Environment.Clock.Date;
        if (settings.AcceptLossUntil > now.ToUnixTimeMilliseconds())
        {
            string date = now.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);
            throw new RaftConfigurationException(BackupSettings.AcceptLossKey, null, $"is in the future: it is {date} on this node");
        }

        _node = node;
        _settings = settings;
        _log = log;
        _backups = new(BeginToReadBackups);
        _ownDisk = new(() => OwnThread.Run(ReadOwnDisk));
    }

    private string JournalPlugin => _node.Environment.JournalPlugin;

    /// <summary>Compares the log of a member that is starting with the backups. A backup folder that fails or hangs says nothing.</summary>
    /// <param name="member">The member.</param>
    /// <param name="log">A core that has replayed its journal, and is not used otherwise.</param>
    /// <exception cref="RaftActorsException">The node's own disk cannot be read.</exception>
    public async Task<DiskFinding> CheckAsync(StreamDefinition member, RaftCore log)
    {
        if (member.NodeId != _node.NodeId)
        {
            // The folders are those of the first member in this process.
            return DiskFinding.None;
        }

        uint id = member.Id.Value;
        bool isEmpty = log.LastEntry == EntryId.Zero;
        _incarnations[id] = log.Incarnation;
        await _ownDisk.Value.ConfigureAwait(false);
        DiskRecord? kept = _kept;
        bool wasBehind = kept is not null && kept.Behind.Contains(id) && IsOf(kept, id, log.Incarnation);
        DiskRecord? record = wasBehind ? kept : await FindRecordAsync(member, log.Incarnation, isEmpty).ConfigureAwait(false);
        if (record?.Streams.GetValueOrDefault(id) is not { } row || row.Generation < log.Generation.Value)
        {
            return DiskFinding.None;
        }

        bool isBehind = wasBehind || HasLess(log, row);
        IEnumerable<Member> members = isEmpty ? member.Members : log.Membership.Members;
        if (IsLossAccepted(record.Started) || (isBehind && IsRepaired(record.Started, members)))
        {
            return new() { IsLossAccepted = true };
        }

        if (!isBehind)
        {
            return new() { KnownCommitted = new(row.Committed) };
        }

        return await OwnThread.Run(() => MarkBehind(id, record)).ConfigureAwait(false);
    }

    /// <summary>True if the settings give up what the process that started at this date, in Unix milliseconds, has written.</summary>
    public bool IsLossAccepted(long started) => started <= _settings.AcceptLossUntil;

    /// <summary>
    /// True if an operator has cut the log with <c>--accept-loss</c> since this date, and no other voter could send what was cut off.
    /// </summary>
    public bool IsRepaired(long started, IEnumerable<Member> members) =>
        started <= _repairedAt && members.All(member => member.Id == _node.NodeId || member.Kind == MemberKind.Learner);

    /// <summary>Stops a member from taking part that has started before the folder could be read, and is behind. It blocks.</summary>
    public void OnFoundLate(RaftStream stream, DiskRecord record)
    {
        DiskFinding finding = MarkBehind(stream.Id.Value, record);
        stream.Link.Gate.Node?.Tell(finding, ActorRefs.NoSender);
    }

    /// <summary>
    /// Stops the members of a cluster that a restore has replaced, which have started before the folder could be read. It blocks.
    /// </summary>
    /// <param name="streams">The members that run.</param>
    /// <param name="record">The result of <see cref="DiskRecord.OfReplaced"/>.</param>
    /// <exception cref="BackupException">They are stopped. A further log file would make their history look like the newer one.</exception>
    public void StopReplaced(List<StreamBackups> streams, DiskRecord record)
    {
        // The other nodes have been told to keep the old data, and have begun a later epoch. Any new tenant begins one too.
        if (streams.Exists(stream => record.Streams.GetValueOrDefault(stream.Key.Id) is { IsTenant: false } row && stream.Term > row.Term))
        {
            return;
        }

        streams.FindAll(stream => record.Streams.ContainsKey(stream.Key.Id)).ForEach(stream => OnFoundLate(stream.Stream, record));
        throw new BackupException("a restore has replaced this node's cluster");
    }

    /// <summary>Ends the findings about those of these members that have caught up, or whose loss has been accepted.</summary>
    public Task ReviewAsync(List<StreamBackups> streams)
    {
        if (_kept is not { Behind.IsEmpty: false } kept)
        {
            return Task.CompletedTask;
        }

        uint[] ended = [.. streams.Where(HasEnded).Select(stream => stream.Key.Id)];
        return ended is [] ? Task.CompletedTask : OwnThread.Run(() =>
        {
            lock (_keeping)
            {
                Keep(_kept! with { Behind = _kept!.Behind.Except(ended) });
            }
        });

        bool HasEnded(StreamBackups stream) => kept.Behind.Contains(stream.Key.Id)
            && (stream.HasChain || stream.CaughtUpAt.Value >= kept.Streams.GetValueOrDefault(stream.Key.Id)?.Index);
    }

    private static bool IsOf(DiskRecord record, uint stream, ulong incarnation) =>
        incarnation != 0 && record.Streams.GetValueOrDefault(stream)?.Incarnation == incarnation;

    /// <summary>A log that is long enough may still end with entries that a later leader has replaced.</summary>
    private static bool HasLess(RaftCore log, DiskRecord.Row row) =>
        log.LastEntry.Index.Value < row.Index || log.LastEntry.Term.Value < row.Term || log.Generation.Value < row.Generation;

    /// <summary>Finds the newest record that was written with the member's disk; null if there is none, or it would say nothing.</summary>
    private async Task<DiskRecord?> FindRecordAsync(StreamDefinition member, ulong incarnation, bool isEmpty)
    {
        uint id = member.Id.Value;
        DiskRecord[] records = await ReadRecordsAsync().ConfigureAwait(false);
        if (Array.Find(records, record => IsOf(record, id, incarnation)) is { } ofThisJournal)
        {
            return ofThisJournal;
        }

        // The copy may be older than the stream. A member that joins begins a new tenure, and owes nothing.
        bool mayBeMissing = isEmpty && !member.Join && records.Any(record => record.Streams.ContainsKey(id));
        if (!mayBeMissing || await JournalUse.WasDeletedAsync(_node.ActorSystem, JournalPlugin, JournalOf(id)).ConfigureAwait(false))
        {
            return null;
        }

        foreach (DiskRecord record in records)
        {
            if (await IsOfThisDiskAsync(record).ConfigureAwait(false))
            {
                return record;
            }
        }

        return null;
    }

    /// <summary>
    /// True if this disk has the journal of one of the record's streams. A replaced or restored disk has none: its journals have other
    /// incarnation IDs. The journals of streams that have not started are read, because the application may start them only later.
    /// </summary>
    private async Task<bool> IsOfThisDiskAsync(DiskRecord record)
    {
        foreach (uint id in record.Streams.Where(stream => !stream.Value.IsTenant).Select(stream => stream.Key).Order())
        {
            if (!_incarnations.TryGetValue(id, out ulong incarnation))
            {
                incarnation = await JournalUse.IncarnationAsync(_node.ActorSystem, JournalPlugin, JournalOf(id)).ConfigureAwait(false);
                _incarnations.TryAdd(id, incarnation);
            }

            if (IsOf(record, id, incarnation))
            {
                return true;
            }
        }

        return false;
    }

    private string JournalOf(uint stream) => PersistenceIds.Of(new StreamId(stream), _node.NodeId);

    /// <summary>The records of the backup folder, newest first, if it has answered in time; and then the kept one.</summary>
    private async Task<DiskRecord[]> ReadRecordsAsync()
    {
        (Task<DiskRecord[]> reading, Task waited) = _backups.Value;
        await waited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        DiskRecord[] records = reading.IsCompletedSuccessfully ? await reading.ConfigureAwait(false) : [];
        return _kept is { } kept ? [.. records, kept] : records;
    }

    private (Task<DiskRecord[]> Records, Task Waited) BeginToReadBackups()
    {
        Task<DiskRecord[]> reading = OwnThread.Run(() => DiskRecord.ReadBackups(_settings.Folder, _node.NodeId));
        return (reading, reading.WaitAsync(FolderTimeout));
    }

    private void ReadOwnDisk()
    {
        _kept = DiskRecord.ReadKept(_node.Environment.StateDirectory);
        Config config = _node.ActorSystem.Settings.Config;
        string journal = LogStores.JournalOf(config);
        if (JournalInventory.IsWal(config, journal) && config.GetString($"{journal}.directory") is var log && Directory.Exists(log))
        {
            _repairedAt = Directory.GetDirectories(log).Max(TimeOfRepair);
        }

        // A repair keeps what it has cut off in a folder that is named after its time.
        static long? TimeOfRepair(string folder) => DateTimeOffset.TryParseExact(
            Path.GetFileName(folder),
            "'damaged-'yyyyMMdd'T'HHmmssfff",
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time) ? time.ToUnixTimeMilliseconds() : null;
    }

    /// <summary>Records and reports that the member of a stream has less than a record says. It blocks.</summary>
    private DiskFinding MarkBehind(uint id, DiskRecord record)
    {
        lock (_keeping)
        {
            if (_node.Environment.Resources.RewoundFrom is null)
            {
                BackupLogLines.Rewound(_log, _settings.Folder);
            }

            Keep(record with { Behind = (_kept?.Behind ?? []).Add(id) });
        }

        DiskRecord.Row row = record.Streams[id];
        return new() { Forgotten = new(new Term(row.Term), new LogIndex(row.Index)) };
    }

    /// <summary>Replaces the kept record, in memory, in the node's status and on its disk. It blocks.</summary>
    private void Keep(DiskRecord record)
    {
        bool hasChanged = record != _kept;
        _kept = record;
        _node.Environment.Resources.RewoundFrom = record.Behind.IsEmpty ? null : DateTimeOffset.FromUnixTimeMilliseconds(record.Time);
        try
        {
            if (hasChanged && _node.Environment.StateDirectory is { } folder)
            {
                record.Keep(folder);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The finding holds for this process, and the backup folder still has the record for the next.
        }
    }
}
