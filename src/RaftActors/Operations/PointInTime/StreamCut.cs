using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Features.Versions;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>One stream up to one entry: the newest whole backup before that, and the entries since. It is written as a backup.</summary>
internal sealed class StreamCut
{
    private readonly WholeFile? _whole;
    private readonly Piece[] _pieces;
    private List<EntryBatch> _decisions = [];

    /// <param name="timeline">The stream.</param>
    /// <param name="segment">The part of it that has the entry.</param>
    /// <param name="index">The entry.</param>
    /// <param name="completeUntil">Every entry that was committed up to this time is included.</param>
    public StreamCut(Timeline timeline, Segment segment, long index, long completeUntil)
    {
        (Timeline, CompleteUntil, _whole) = (timeline, completeUntil, segment.Wholes.LastOrDefault(whole => whole.Index <= index));
        Index = index;
        long after = _whole?.Index ?? 0;
        _pieces =
        [
            .. segment.Pieces.Where(piece => piece.Last > after && piece.After < index && after < index)
                .Select(piece => piece with { After = Math.Max(piece.After, after), Last = Math.Min(piece.Last, index) }),
        ];
    }

    public Timeline Timeline { get; }

    /// <summary>Its last entry, without the decisions that follow it.</summary>
    public long Index { get; }

    public long CompleteUntil { get; private set; }

    /// <summary>Known after <see cref="MeasureAsync"/>.</summary>
    public StreamBackup Backup { get => field ?? throw new InvalidOperationException("The cut has not been measured."); private set; }

    /// <summary>Reads the entries, to find out what the stream record of a backup says about them.</summary>
    /// <param name="request">What the restore was asked for. Nodes that were asked for different moments must refuse each other.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <exception cref="BackupException">It names a file that cannot be used.</exception>
    public async Task MeasureAsync(string request, CancellationToken cancellation)
    {
        StreamBackup backup = new() { Id = Timeline.Id, Identity = new StreamIdentity(Timeline.Row.Key.Identity) };
        await (_whole?.ReadAsync(reader => Task.FromResult(backup = reader.Streams[0]), cancellation) ?? Task.CompletedTask)
            .ConfigureAwait(false);
        (EntryId last, long bytes, int version) = (new(backup.Term, backup.LastIndex), backup.Bytes, backup.EffectiveVersion);
        HashSet<long> decided = [];
        await foreach (EntryBatch batch in ReadAsync(cancellation).ConfigureAwait(false))
        {
            LogRules rules = LogRules.Of(batch) ?? LogRules.None;
            decided.UnionWith(rules.Skipped.Select(static entry => entry.Value));
            (last, bytes, version) = (batch.LastId, bytes + batch.Encoded.Length, Math.Max(version, rules.Version));
        }

        // A whole backup has the decisions about its own entries.
        long[] undecided =
            [.. Timeline.Skips.Keys.Where(entry => entry > backup.LastIndex.Value && entry <= last.Index.Value).Except(decided).Order()];
        string? sqlite = Timeline.SqliteVersionsOf(backup.LastIndex.Value, last.Index.Value) ?? backup.SqliteVersion;
        _decisions = [.. Decide(undecided, last)];
        last = _decisions is [.., var decision] ? decision.LastId : last;
        string content = $"{Timeline.Row.Key.Id} {Timeline.Row.Key.Identity} {last.Index.Value} {string.Join(',', undecided)} {request}";
        Backup = backup with
        {
            BackupId = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(content)).AsSpan(0, 16)),
            Name = Timeline.Row.Name,
            Catalog = Timeline.Row.Catalog,
            TakenAt = DateTimeOffset.FromUnixTimeMilliseconds(CompleteUntil),
            Term = last.Term > backup.Term ? last.Term : backup.Term,
            LastIndex = last.Index,
            Bytes = bytes + _decisions.Sum(static batch => batch.Encoded.Length),
            EffectiveVersion = version,
            SqliteVersion = sqlite,
        };
    }

    /// <summary>Takes back the promise for what was committed after this time. It must have been measured.</summary>
    public void DoubtAfter(long time)
    {
        CompleteUntil = Math.Min(CompleteUntil, time);
        Backup = Backup with { TakenAt = DateTimeOffset.FromUnixTimeMilliseconds(CompleteUntil) };
    }

    /// <exception cref="BackupException">It names a file that cannot be used.</exception>
    public async Task WriteAsync(BackupWriter writer, CancellationToken cancellation)
    {
        await writer.BeginStreamAsync(Backup).ConfigureAwait(false);
        await (_whole?.ReadAsync(CopyAsync, cancellation) ?? WriteLogAsync()).ConfigureAwait(false);

        // In a backup, all entries come before the snapshot.
        async Task CopyAsync(BackupReader reader)
        {
            bool hasMore;
            while ((hasMore = await reader.ReadAsync(cancellation).ConfigureAwait(false)) && reader.Entries is { } batch)
            {
                await writer.WriteEntriesAsync(batch).ConfigureAwait(false);
            }

            await WriteLogAsync().ConfigureAwait(false);
            for (; hasMore; hasMore = await reader.ReadAsync(cancellation).ConfigureAwait(false))
            {
                await writer.WriteSnapshotAsync(reader.SnapshotData).ConfigureAwait(false);
            }
        }

        async Task WriteLogAsync()
        {
            await foreach (EntryBatch batch in ReadAsync(cancellation).Concat(_decisions.ToAsyncEnumerable()).ConfigureAwait(false))
            {
                await writer.WriteEntriesAsync(batch).ConfigureAwait(false);
            }
        }
    }

    /// <summary>What it lists if it is a catalog; otherwise null. It must have been measured.</summary>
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

    /// <summary>The entries after its whole backup.</summary>
    public async IAsyncEnumerable<EntryBatch> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (Piece piece in _pieces)
        {
            foreach (EntryBatch batch in piece.Select((await piece.Stored.ReadAsync(cancellation).ConfigureAwait(false)).Batches))
            {
                yield return batch;
            }
        }
    }

    /// <summary>
    /// The decisions to skip entries of the cut that came after it. They follow a gap, as a new epoch does: the next indexes belong to
    /// entries that are lost, and a reader that has such a position must not be able to continue from it.
    /// </summary>
    private IEnumerable<EntryBatch> Decide(long[] entries, EntryId last)
    {
        ImmutableArray<LogIndex> byOperator =
            [.. entries.Where(entry => Timeline.Skips[entry] is null).Select(static entry => new LogIndex(entry))];
        IEnumerable<LogRules> decisions = entries.Where(entry => Timeline.Skips[entry] is not null)
            .Select(entry => LogRules.Skip(new LogIndex(entry)) with { Failure = Timeline.Skips[entry] })
            .Concat(byOperator.IsEmpty ? [] : [LogRules.None with { Skipped = byOperator }]);
        long time = _pieces is [.., var piece] ? piece.Stored.Run.LastTime : 0;
        Term term = Epochs.Begin(DateTimeOffset.FromUnixTimeMilliseconds(time), last.Term, last.Index);
        (LogIndex first, LogIndex index) = (last.Index.Next, Epochs.IndexOf(term));
        foreach (LogRules rules in decisions)
        {
            yield return EntryBatch.AfterGap(term, first, index, rules.ToEntry());
            first = index = index.Next;
        }
    }
}
