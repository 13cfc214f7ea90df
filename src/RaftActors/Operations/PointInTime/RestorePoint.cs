using System.IO.Pipelines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Plans a restore of a cluster's backups to one moment: the entry at which each stream ends (its cut), and the streams whose backups do
/// not reach that moment (the gaps).
/// </summary>
internal sealed class RestorePoint(History history, RestoreTarget target)
{
    /// <summary>
    /// How many milliseconds a stream that a catalog has just created may take to reach the backup folder. If the catalog has listed it for
    /// less, and the folder has nothing of it, the restore leaves it out instead of reporting it as lost.
    /// </summary>
    private const long MaxCreationTime = 15_000;

    /// <summary>
    /// The streams that a catalog lists, but that the restore leaves out: it is of one other stream, or they were just being created. The
    /// backup reports them as deleted, so that the restored catalog does not list them.
    /// </summary>
    private readonly List<StreamId> _leftOut = [];

    /// <summary>
    /// The streams that cannot be restored to the moment, and have no earlier state in the folder either. The backup that
    /// <see cref="WriteAsync"/> produces reports them as missing.
    /// </summary>
    private readonly List<MissingStream> _missing = [];

    /// <summary>The backups of the cluster that is restored.</summary>
    public History History => history;

    /// <summary>What the restore was asked for.</summary>
    public RestoreTarget Target => target;

    /// <summary>
    /// The time to which the streams are restored, in Unix milliseconds. For the newest state it is the end of the backups, and for a
    /// target with an index it becomes that entry's commit time.
    /// </summary>
    public long Moment { get; private set; } = target.Until ?? history.End;

    /// <summary>The state of each restored stream, with catalogs before their tenants. Filled by <see cref="FindAsync"/>.</summary>
    public List<StreamCut> Cuts { get; } = [];

    /// <summary>
    /// The streams that cannot be restored to the moment, each with the reason. One that has an earlier state also gets a cut there, which
    /// is used if the operator accepts the gap.
    /// </summary>
    public List<MissingStream> Gaps { get; } = [];

    /// <summary>
    /// The names of the streams that a catalog was just creating at the moment. They are left out, and do not count as gaps. Either their
    /// first entry was committed after the moment, or it is missing or not exactly dated. In the latter cases they may have acknowledged
    /// writes, so the catalog counts as complete only up to an earlier time.
    /// </summary>
    public List<string> TooNew { get; } = [];

    /// <summary>
    /// True if the point tests a time for <see cref="NearestTimes"/>. A refusal then does not search for nearest times of its own.
    /// </summary>
    public bool IsTrial { get; init; }

    /// <summary>
    /// True if the caller only wants to know which streams cannot be restored (<see cref="Gaps"/>). The entries to restore are then read
    /// only for catalogs, which is faster, and the point cannot be written as a backup.
    /// </summary>
    public bool IsForGapsOnly { get; init; }

    /// <summary>True if the target is the newest state, rather than a moment or an index.</summary>
    private bool IsNewest => target is { Until: null, Index: null };

    /// <summary>
    /// Determines the entry up to which each stream is restored (<see cref="Cuts"/>), and the streams whose backups do not reach the moment
    /// (<see cref="Gaps"/>). Catalogs come first, because their state at the moment says which of their streams belong to the restore.
    /// </summary>
    /// <exception cref="BackupException">It names a file that cannot be used, or the target is not in the history.</exception>
    public async Task FindAsync(Action<string?>? onProgress, CancellationToken cancellation)
    {
        StreamCut? atIndex = target.Index is { } index ? await CutAtIndexAsync(index, cancellation).ConfigureAwait(false) : null;
        if (Moment > history.End && atIndex is null)
        {
            string nearest = await NearestAsync(cancellation).ConfigureAwait(false);
            throw new BackupException($"The backups end before {Moments.Text(Moment)}. {nearest} Leave out --until for the newest state.");
        }

        Dictionary<string, CatalogListing> catalogs = [];
        foreach (Timeline stream in StreamsToCut(atIndex))
        {
            onProgress?.Invoke($"reading the log of stream {stream.Label}");
            CatalogListing? listing = stream.Row.Catalog is { } key ? catalogs.GetValueOrDefault(key.Name) : null;
            StreamCut? cut = null;
            if (stream == atIndex?.Timeline)
            {
                cut = atIndex;
            }
            else if (!IsExcludedBy(listing, stream))
            {
                cut = await CutAtMomentAsync(stream, IsRequired(stream, listing), cancellation).ConfigureAwait(false);
            }

            if (cut is null)
            {
                continue;
            }

            if (!IsForGapsOnly || stream.Row.IsCatalog)
            {
                await cut.DescribeAsync($"{target.Until} {target.Index}", cancellation).ConfigureAwait(false);
            }

            Cuts.Add(cut);
            if (stream.Row.IsCatalog && await cut.ListAsync(cancellation).ConfigureAwait(false) is { } found)
            {
                catalogs[found.Key.Name] = found;
            }
        }

        foreach (CatalogListing listing in catalogs.Values)
        {
            await CheckTenantsAsync(listing, cancellation).ConfigureAwait(false);
        }

        if (atIndex?.Backup.LastIndex.Value is { } last && last < target.Index)
        {
            throw new BackupException(
                $"Stream {target.Stream} has no entry {target.Index}: a restore has left out these indexes. The entry before is {last}.");
        }

        if (!Cuts.Exists(cut => target.Names(cut.Timeline)))
        {
            string what = target.Stream is null ? "Nothing" : $"No stream '{target.Stream}'";
            string nearest = await NearestAsync(cancellation).ConfigureAwait(false);
            throw new BackupException($"{what} can be restored to {Moments.Text(Moment)}. {nearest}");
        }
    }

    /// <summary>Returns a sentence with the nearest times before and after the moment that can be restored; empty for a trial.</summary>
    public Task<string> NearestAsync(CancellationToken cancellation) =>
        IsTrial ? Task.FromResult("") : new NearestTimes(history, target, cancellation).DescribeAsync(this);

    /// <summary>
    /// Writes the state of all streams at the moment as one ordinary backup, whose end record lists those that are missing or left out.
    /// </summary>
    public async Task WriteAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        foreach (StreamCut cut in Cuts)
        {
            await cut.WriteAsync(writer, cancellation).ConfigureAwait(false);
        }

        await writer.EndAsync(new BackupGaps(_missing, _leftOut)).ConfigureAwait(false);
    }

    /// <summary>
    /// Lists the streams to restore: those that the target needs and that had begun by the moment, with the tenants of catalogs last. If
    /// the target has an index, <c>atIndex</c> is the stream that has this entry, and replaces all others of its name.
    /// </summary>
    private IEnumerable<Timeline> StreamsToCut(StreamCut? atIndex)
    {
        HashSet<Timeline> needed = history.NeededBy(target);
        IEnumerable<Timeline> streams = history.At(IsNewest ? long.MaxValue : Moment).Where(needed.Contains);
        if (atIndex is not null)
        {
            streams = streams.Where(stream => !target.Names(stream)).Append(atIndex.Timeline);
        }

        return streams.OrderBy(static t => (t.Row.Catalog is not null, t.Id));
    }

    /// <summary>
    /// True if the tenant's catalog shows that it is not part of the restore: it has been deleted, or, for a restore to a moment, was not
    /// created yet. False if there is no listing.
    /// </summary>
    private bool IsExcludedBy(CatalogListing? listing, Timeline tenant)
    {
        if (listing is null || listing.Streams.ContainsKey(tenant.Id))
        {
            return false;
        }

        bool isDeleted = tenant.Id.Value < listing.NextId;
        return isDeleted || target.Until is not null;
    }

    /// <summary>
    /// True if the restore is incomplete without this stream's state at the moment. That is not so for a stream that had been removed by
    /// then, nor for a stream of a catalog whose <c>listing</c> does not have it yet.
    /// </summary>
    private bool IsRequired(Timeline stream, CatalogListing? listing)
    {
        if (stream.Row.Catalog is null)
        {
            return !stream.IsRemoved || Moment <= stream.LastListed;
        }

        return listing is null || listing.Streams.ContainsKey(stream.Id);
    }

    /// <summary>
    /// Finds a stream's latest state in the backups up to the moment; null if it has none. A required stream is added to <see cref="Gaps"/>
    /// if it has none, or if that state may lack entries from before the moment.
    /// </summary>
    private async Task<StreamCut?> CutAtMomentAsync(Timeline stream, bool isRequired, CancellationToken cancellation)
    {
        if (await stream.LatestCutAsync(IsNewest ? long.MaxValue : Moment, cancellation).ConfigureAwait(false) is not var (cut, segment))
        {
            if (isRequired)
            {
                MissingStream gap = new(stream.Id, stream.Row.Name, "no whole backup of it from before then can be read");
                Gaps.Add(gap);
                _missing.Add(gap);
            }

            return null;
        }

        if (isRequired && !ReachesMoment(stream, segment))
        {
            string reason = $"the folder may lack its entries after {Moments.Text(segment.Until)}";
            Gaps.Add(new MissingStream(stream.Id, stream.Row.Name, reason));
        }

        return cut;
    }

    /// <summary>
    /// True if a segment, a range of saved entries without a hole, is known to have everything that the stream committed up to the moment.
    /// For the newest state, it must end with the last entry that was ever saved, and the nodes' confirmation that nothing followed may be
    /// as old as the time between an idle node's log files.
    /// </summary>
    private bool ReachesMoment(Timeline stream, Segment segment)
    {
        if (!IsNewest)
        {
            return segment.Until >= Moment;
        }

        bool hasLastEntry = stream.HasNewestEntries && segment.Last == stream.Last;
        return hasLastEntry && Math.Max(segment.Until, segment.Confirmed + Timeline.MaxSilence) >= Moment;
    }

    /// <summary>
    /// Cuts the target's stream at an index, and sets <see cref="Moment"/> to that entry's commit time. It throws unless exactly one stream
    /// of that name can be restored to the index.
    /// </summary>
    private async Task<StreamCut> CutAtIndexAsync(long index, CancellationToken cancellation)
    {
        (Timeline Stream, Segment Segment)[] named =
            [.. history.Timelines.Where(target.Names).SelectMany(static t => t.Restorable, static (t, s) => (t, s))];
        if (named is [])
        {
            string nearest = await NearestAsync(cancellation).ConfigureAwait(false);
            throw new BackupException($"No stream '{target.Stream}' can be restored. {nearest}");
        }

        (Timeline Stream, Segment Segment)[] found =
            [.. named.Where(one => one.Segment.FirstRestorableIndex <= index && index <= one.Segment.Last)];
        if (found is not [.., var (stream, segment)])
        {
            IEnumerable<string> ranges =
                named.Select(static one => $"{Math.Max(1, one.Segment.FirstRestorableIndex!.Value)} to {one.Segment.Last}");
            throw new BackupException(
                $"Stream {target.Stream} cannot be restored to index {index}. The indexes that can be restored are "
                + $"{string.Join(", ", ranges)}.");
        }

        StreamId[] ids = [.. found.Select(static one => one.Stream.Id).Distinct()];
        if (ids.Length > 1)
        {
            throw new BackupException($"Several streams were named '{target.Stream}'. Give one of the ids {string.Join(", ", ids)}.");
        }

        // Its catalog is restored to the time of that entry.
        CommitMark mark = new(index, segment.From, 0);
        if (segment.Slices.Find(slice => slice.After < index && index <= slice.Last) is { Stored: not null } holder)
        {
            mark = (await holder.Stored.ReadAsync(cancellation).ConfigureAwait(false)).Marks.First(one => one.Index >= index);
        }

        Moment = Math.Max(mark.Time, segment.From);
        return new StreamCut(stream, segment, index, mark.After);
    }

    /// <summary>
    /// Handles the streams that a catalog lists at the moment, but for which no state was found. Those that are not wanted, or were just
    /// being created, are left out of the restored catalog. Any other is added to <see cref="Gaps"/>. If a new one may already have
    /// acknowledged writes, the catalog counts as complete only up to an earlier time.
    /// </summary>
    private async Task CheckTenantsAsync(CatalogListing listing, CancellationToken cancellation)
    {
        HashSet<StreamId> known = [.. Cuts.Select(static cut => cut.Timeline.Id), .. Gaps.Select(static gap => gap.Id)];
        KeyValuePair<StreamId, string>[] absent = [.. listing.Streams.Where(stream => !known.Contains(stream.Key))];

        // Tenants from this id on count as just created, after this time.
        uint firstNew = listing.Key.First;
        long newAfter = 0;
        StreamCut own = Cuts.First(cut => cut.Timeline.Row is { IsCatalog: true } row && row.Name == listing.Key.Name);
        if (absent.Length > 0 && target.Stream is null)
        {
            Timeline catalog = own.Timeline;
            if (await catalog.LatestCutAsync(Moment - MaxCreationTime, cancellation).ConfigureAwait(false) is var (earlier, _))
            {
                await earlier.DescribeAsync("", cancellation).ConfigureAwait(false);
                firstNew = (await earlier.ListAsync(cancellation).ConfigureAwait(false))?.NextId ?? firstNew;
                newAfter = earlier.CompleteUntil;
            }
            else if (catalog.Restorable.First().After > 0)
            {
                firstNew = listing.NextId;
            }
        }

        foreach ((StreamId id, string name) in absent)
        {
            if (target.Stream is not null)
            {
                _leftOut.Add(id);
            }
            else if (history.Streams.Any(stream => stream[0].Id == id && stream[0].HasFirstEntry))
            {
                // Its first entry was committed after the moment.
                _leftOut.Add(id);
                TooNew.Add(name);
            }
            else if (id.Value >= firstNew)
            {
                // Its first entries are missing, or were saved after a restart, so it may already have acknowledged writes.
                _leftOut.Add(id);
                TooNew.Add(name);
                own.LimitCompleteUntil(newAfter);
            }
            else
            {
                Gaps.Add(new MissingStream(id, name, $"catalog {listing.Key.Name} lists it, but the folder has nothing of it from then"));
            }
        }
    }
}
