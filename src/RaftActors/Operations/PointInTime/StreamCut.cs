using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Features.Versions;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// The state of one stream at one entry: the newest whole backup up to that entry, and the entries since. It is written as an ordinary
/// backup, so that a node is restored from it as from a file.
/// </summary>
internal sealed class StreamCut
{
    /// <summary>
    /// The copy of the stream's complete state that the restore loads before it replays the later entries; null if it replays the log from
    /// its first entry.
    /// </summary>
    private readonly WholeFile? _whole;

    /// <summary>
    /// Where the entries to replay are stored in the log files: those after the whole backup, up to the last one to restore.
    /// </summary>
    private readonly RunSlice[] _slices;

    /// <summary>
    /// Extra entries that are written after the restored ones. They repeat decisions to skip restored entries that the original log made
    /// only later, so that the restored stream does not apply those. Set by <see cref="DescribeAsync"/>.
    /// </summary>
    private List<EntryBatch> _skipDecisions = [];

    /// <summary>Selects the whole backup and the entries that give the state at an index. No file is read yet.</summary>
    /// <param name="timeline">The stream.</param>
    /// <param name="segment">The part of its log that has the entry.</param>
    /// <param name="index">The last entry to include.</param>
    /// <param name="completeUntil">Every entry that was committed up to this time is included.</param>
    public StreamCut(Timeline timeline, Segment segment, long index, long completeUntil)
    {
        Timeline = timeline;
        CompleteUntil = completeUntil;
        Index = index;
        _whole = segment.Wholes.LastOrDefault(whole => whole.Index <= index);
        long after = _whole?.Index ?? 0;
        _slices =
        [
            .. segment.Slices.Where(slice => slice.Last > after && slice.After < index && after < index)
                .Select(slice => slice with { After = Math.Max(slice.After, after), Last = Math.Min(slice.Last, index) }),
        ];
    }

    /// <summary>What the backups hold of the stream that is restored.</summary>
    public Timeline Timeline { get; }

    /// <summary>
    /// The index of the last entry of the original log that is restored. Repeated decisions to skip entries may follow it.
    /// </summary>
    public long Index { get; }

    /// <summary>
    /// The restored state has every entry that was committed up to this time, in Unix milliseconds; 0 if no such time is known. Operators
    /// are told if it is earlier than the moment that they asked for.
    /// </summary>
    public long CompleteUntil { get; private set; }

    /// <summary>
    /// The stream record with which this state is written as a backup: its last entry, its size and its id. It throws until
    /// <see cref="DescribeAsync"/> has computed it.
    /// </summary>
    public StreamBackup Backup { get => field ?? throw new InvalidOperationException("The cut has not been measured."); private set; }

    /// <summary>
    /// Reads the entries to restore, and computes <see cref="Backup"/>, the record that describes this state in a backup. It also creates
    /// the entries that repeat the original log's later decisions to skip some of them.
    /// </summary>
    /// <param name="request">
    /// What the restore was asked for. It goes into the backup's id, so that nodes restored to different moments refuse each other.
    /// </param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <exception cref="BackupException">It names a file that cannot be used.</exception>
    public async Task DescribeAsync(string request, CancellationToken cancellation)
    {
        StreamBackup backup = new() { Id = Timeline.Id, Identity = new StreamIdentity(Timeline.Row.Key.Identity) };
        if (_whole is not null)
        {
            await _whole.ReadAsync(TakeStreamRecord, cancellation).ConfigureAwait(false);
        }

        EntryId last = new(backup.Term, backup.LastIndex);
        long bytes = backup.Bytes;
        int version = backup.EffectiveVersion;
        HashSet<long> decided = [];
        await foreach (EntryBatch batch in ReadAsync(cancellation).ConfigureAwait(false))
        {
            LogRules rules = LogRules.Of(batch) ?? LogRules.None;
            decided.UnionWith(rules.Skipped.Select(static entry => entry.Value));
            last = batch.LastId;
            bytes += batch.Encoded.Length;
            version = Math.Max(version, rules.Version);
        }

        // A whole backup has the decisions about its own entries.
        long[] undecided =
            [.. Timeline.Skips.Keys.Where(entry => entry > backup.LastIndex.Value && entry <= last.Index.Value).Except(decided).Order()];
        string? sqlite = Timeline.SqliteVersionsOf(backup.LastIndex.Value, last.Index.Value) ?? backup.SqliteVersion;
        _skipDecisions = [.. CreateSkipDecisions(undecided, last)];
        last = _skipDecisions is [.., var decision] ? decision.LastId : last;
        string content = $"{Timeline.Row.Key.Id} {Timeline.Row.Key.Identity} {last.Index.Value} {string.Join(',', undecided)} {request}";
        Backup = backup with
        {
            BackupId = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(content)).AsSpan(0, 16)),
            Name = Timeline.Row.Name,
            Catalog = Timeline.Row.Catalog,
            TakenAt = DateTimeOffset.FromUnixTimeMilliseconds(CompleteUntil),
            Term = last.Term > backup.Term ? last.Term : backup.Term,
            LastIndex = last.Index,
            Bytes = bytes + _skipDecisions.Sum(static batch => batch.Encoded.Length),
            EffectiveVersion = version,
            SqliteVersion = sqlite,
        };

        Task TakeStreamRecord(BackupReader reader)
        {
            backup = reader.Streams[0];
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// Lowers <see cref="CompleteUntil"/>, and the backup's date with it, because writes after this time may be missing. Call it after
    /// <see cref="DescribeAsync"/>.
    /// </summary>
    public void LimitCompleteUntil(long time)
    {
        CompleteUntil = Math.Min(CompleteUntil, time);
        Backup = Backup with { TakenAt = DateTimeOffset.FromUnixTimeMilliseconds(CompleteUntil) };
    }

    /// <summary>
    /// Writes this state as one stream of a backup: the whole backup's entries, the later entries, and the whole backup's snapshot. Call it
    /// after <see cref="DescribeAsync"/>.
    /// </summary>
    /// <exception cref="BackupException">It names a file that cannot be used.</exception>
    public async Task WriteAsync(BackupWriter writer, CancellationToken cancellation)
    {
        await writer.BeginStreamAsync(Backup).ConfigureAwait(false);
        await (_whole?.ReadAsync(CopyAsync, cancellation) ?? WriteLogAsync()).ConfigureAwait(false);

        // In a backup, all entries come before the snapshot.
        async Task CopyAsync(BackupReader reader)
        {
            bool hasMore = await reader.ReadAsync(cancellation).ConfigureAwait(false);
            while (hasMore && reader.Entries is { } batch)
            {
                await writer.WriteEntriesAsync(batch).ConfigureAwait(false);
                hasMore = await reader.ReadAsync(cancellation).ConfigureAwait(false);
            }

            await WriteLogAsync().ConfigureAwait(false);
            for (; hasMore; hasMore = await reader.ReadAsync(cancellation).ConfigureAwait(false))
            {
                await writer.WriteSnapshotAsync(reader.SnapshotData).ConfigureAwait(false);
            }
        }

        async Task WriteLogAsync()
        {
            IAsyncEnumerable<EntryBatch> batches = ReadAsync(cancellation).Concat(_skipDecisions.ToAsyncEnumerable());
            await foreach (EntryBatch batch in batches.ConfigureAwait(false))
            {
                await writer.WriteEntriesAsync(batch).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// If the stream is a catalog, replays it up to the last restored entry, and returns the streams and nodes that it lists then; null for
    /// any other stream. Call it after <see cref="DescribeAsync"/>.
    /// </summary>
    public async Task<CatalogListing?> ListAsync(CancellationToken cancellation)
    {
        return (await BackupPipe.ReadAsync(WriteAloneAsync, ScanAsync, cancellation).ConfigureAwait(false))[0].Listing;

        Task<List<HeldStream>> ScanAsync(Stream bytes) =>
            StreamScan.ReadAllAsync(new BackupReader(bytes, "The catalog", null), null, cancellation);
    }

    /// <summary>Writes a backup that holds only this stream.</summary>
    public async Task WriteAloneAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        await WriteAsync(writer, cancellation).ConfigureAwait(false);
        await writer.EndAsync().ConfigureAwait(false);
    }

    /// <summary>Reads the entries that a restore replays after the whole backup from the log files, in order.</summary>
    public async IAsyncEnumerable<EntryBatch> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (RunSlice slice in _slices)
        {
            (_, List<EntryBatch> batches) = await slice.Stored.ReadAsync(cancellation).ConfigureAwait(false);
            foreach (EntryBatch batch in slice.SliceBatches(batches))
            {
                yield return batch;
            }
        }
    }

    /// <summary>
    /// Creates log entries that decide to skip these restored entries, as the original log did only after the restored state. Their term
    /// and indexes jump far ahead, as after any restore: the next indexes belong to entries that are lost, and a reader that has such a
    /// position must not be able to continue from it.
    /// </summary>
    private IEnumerable<EntryBatch> CreateSkipDecisions(long[] entries, EntryId last)
    {
        ImmutableArray<LogIndex> byOperator =
            [.. entries.Where(entry => Timeline.Skips[entry] is null).Select(static entry => new LogIndex(entry))];
        IEnumerable<LogRules> decisions = entries.Where(entry => Timeline.Skips[entry] is not null)
            .Select(entry => LogRules.Skip(new LogIndex(entry)) with { Failure = Timeline.Skips[entry] })
            .Concat(byOperator.IsEmpty ? [] : [LogRules.None with { Skipped = byOperator }]);
        long time = _slices is [.., var slice] ? slice.Stored.Run.LastTime : 0;
        Term term = Epochs.Begin(DateTimeOffset.FromUnixTimeMilliseconds(time), last.Term, last.Index);
        LogIndex first = last.Index.Next;
        LogIndex index = Epochs.IndexOf(term);
        foreach (LogRules rules in decisions)
        {
            yield return EntryBatch.AfterGap(term, first, index, rules.ToEntry());
            index = index.Next;
            first = index;
        }
    }
}
