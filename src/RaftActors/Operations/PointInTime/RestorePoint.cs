using System.IO.Pipelines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The state of a cluster at one moment of its history: where each stream is cut, and which have a gap there.</summary>
internal sealed class RestorePoint(History history, RestoreTarget target)
{
    /// <summary>A stream that its catalog has listed for a shorter time need not be in the folder yet.</summary>
    private const long MaxCreationTime = 15_000;

    private readonly List<StreamId> _unlisted = [];
    private readonly List<MissingStream> _missing = [];

    public History History => history;

    public RestoreTarget Target => target;

    /// <summary>The time that the streams are cut at. For the newest state, that of the newest file.</summary>
    public long Moment { get; private set; } = target.Until ?? history.End;

    public List<StreamCut> Cuts { get; } = [];

    /// <summary>The streams that cannot be restored to the moment. Those that have an earlier state are cut there.</summary>
    public List<MissingStream> Gaps { get; } = [];

    /// <summary>The streams that a catalog was creating at the moment, and which the folder does not have yet.</summary>
    public List<string> TooNew { get; } = [];

    /// <summary>Only its <see cref="Gaps"/> are wanted.</summary>
    public bool IsTrial { get; init; }

    private bool IsNewest => target is { Until: null, Index: null };

    /// <summary>Finds the cuts.</summary>
    /// <exception cref="BackupException">It names a file that cannot be used, or the target is not in the history.</exception>
    public async Task FindAsync(Action<string?>? onProgress, CancellationToken cancellation)
    {
        StreamCut? atIndex = target.Index is { } index ? await CutAtAsync(index, cancellation).ConfigureAwait(false) : null;
        if (Moment > history.End && atIndex is null)
        {
            string nearest = await NearestAsync(cancellation).ConfigureAwait(false);
            throw new BackupException($"The backups end before {Moments.Text(Moment)}. {nearest} Leave out --until for the newest state.");
        }

        HashSet<Timeline> needed = history.NeededBy(target);
        IEnumerable<Timeline> all = history.At(IsNewest ? long.MaxValue : Moment).Where(needed.Contains);
        all = atIndex is null ? all : all.Where(stream => !target.Names(stream)).Append(atIndex.Timeline);
        Dictionary<string, CatalogListing> catalogs = [];
        foreach (Timeline stream in all.OrderBy(static t => (t.Row.Catalog is not null, t.Id)))
        {
            onProgress?.Invoke($"reading the log of stream {stream.Label}");
            CatalogListing? listing = stream.Row.Catalog is { } key ? catalogs.GetValueOrDefault(key.Name) : null;
            bool isListed = listing?.Streams.ContainsKey(stream.Id) == true;
            if (listing is not null && !isListed && (stream.Id.Value < listing.NextId || target.Until is not null)
                && stream != atIndex?.Timeline)
            {
                continue;
            }

            // A tenant that its catalog does not list yet has no gap: it is too new.
            bool isRequired = stream.Row.Catalog is null ? !stream.IsRemoved || Moment <= stream.LastListed : listing is null || isListed;
            if ((stream == atIndex?.Timeline ? atIndex : await CutAsync(stream, isRequired, cancellation).ConfigureAwait(false)) is { } cut)
            {
                if (!IsTrial || stream.Row.IsCatalog)
                {
                    await cut.MeasureAsync($"{target.Until} {target.Index}", cancellation).ConfigureAwait(false);
                }

                Cuts.Add(cut);
                if (stream.Row.IsCatalog && await cut.ListAsync(cancellation).ConfigureAwait(false) is { } found)
                {
                    catalogs[found.Key.Name] = found;
                }
            }
        }

        foreach (CatalogListing listing in catalogs.Values)
        {
            await CompareAsync(listing, cancellation).ConfigureAwait(false);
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

    /// <summary>The times before and after the moment that can be restored, as a sentence.</summary>
    public Task<string> NearestAsync(CancellationToken cancellation) =>
        IsTrial ? Task.FromResult("") : new NearestTimes(history, target, cancellation).DescribeAsync(this);

    /// <summary>Writes the cuts as one backup.</summary>
    public async Task WriteAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        foreach (StreamCut cut in Cuts)
        {
            await cut.WriteAsync(writer, cancellation).ConfigureAwait(false);
        }

        await writer.EndAsync(new BackupGaps(_missing, _unlisted)).ConfigureAwait(false);
    }

    private async Task<StreamCut?> CutAsync(Timeline stream, bool isRequired, CancellationToken cancellation)
    {
        (StreamCut Cut, Segment Segment)? latest =
            await stream.LatestAsync(IsNewest ? long.MaxValue : Moment, cancellation).ConfigureAwait(false);
        bool isCovered = latest?.Segment is { } segment && (IsNewest
            ? stream.HasEnd && segment.Last == stream.Last && Math.Max(segment.Until, segment.Confirmed + Timeline.MaxSilence) >= Moment
            : segment.Until >= Moment);
        if (!isCovered && isRequired)
        {
            MissingStream gap = new(stream.Id, stream.Row.Name, latest is null
                ? "no whole backup of it from before then can be read"
                : $"the folder may lack its entries after {Moments.Text(latest.Value.Segment.Until)}");
            Gaps.Add(gap);
            _missing.AddRange(latest is null ? [gap] : []);
        }

        return latest?.Cut;
    }

    private async Task<StreamCut> CutAtAsync(long index, CancellationToken cancellation)
    {
        (Timeline Stream, Segment Segment)[] named =
            [.. history.Timelines.Where(target.Names).SelectMany(static t => t.Restorable, static (t, s) => (t, s))];
        (Timeline Stream, Segment Segment)[] found = [.. named.Where(one => one.Segment.Root <= index && index <= one.Segment.Last)];
        if (found is not [.., var (stream, segment)] || found.DistinctBy(static one => one.Stream.Id).Count() > 1)
        {
            throw new BackupException(
                named is [] ? $"No stream '{target.Stream}' can be restored. {await NearestAsync(cancellation).ConfigureAwait(false)}"
                : found is [] ? $"Stream {target.Stream} cannot be restored to index {index}. The indexes that can be restored are "
                    + $"{string.Join(", ", named.Select(static one => $"{Math.Max(1, one.Segment.Root!.Value)} to {one.Segment.Last}"))}."
                : $"Several streams were named '{target.Stream}'. Give one of the ids "
                    + $"{string.Join(", ", found.Select(static one => one.Stream.Id).Distinct())}.");
        }

        // Its catalog is restored to the time of that entry.
        CommitMark mark = new(index, segment.From, 0);
        if (segment.Pieces.Find(piece => piece.After < index && index <= piece.Last) is { Stored: not null } holder)
        {
            mark = (await holder.Stored.ReadAsync(cancellation).ConfigureAwait(false)).Marks.First(one => one.Index >= index);
        }

        Moment = Math.Max(mark.Time, segment.From);
        return new StreamCut(stream, segment, index, mark.After);
    }

    /// <summary>Takes the streams that are not wanted, or were being created, out of a catalog. Any other without a cut is a gap.</summary>
    private async Task CompareAsync(CatalogListing listing, CancellationToken cancellation)
    {
        HashSet<StreamId> known = [.. Cuts.Select(static cut => cut.Timeline.Id), .. Gaps.Select(static gap => gap.Id)];
        KeyValuePair<StreamId, string>[] absent = [.. listing.Streams.Where(stream => !known.Contains(stream.Key))];
        (uint firstNew, long newAfter) = (listing.Key.First, 0);
        StreamCut own = Cuts.First(cut => cut.Timeline.Row is { IsCatalog: true } row && row.Name == listing.Key.Name);
        if (absent.Length > 0 && target.Stream is null)
        {
            Timeline catalog = own.Timeline;
            if (await catalog.LatestAsync(Moment - MaxCreationTime, cancellation).ConfigureAwait(false) is var (earlier, _))
            {
                await earlier.MeasureAsync("", cancellation).ConfigureAwait(false);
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
            if (target.Stream is not null || history.Streams.Any(stream => stream[0].Id == id && stream[0].HasFirstEntry))
            {
                _unlisted.Add(id);
                TooNew.AddRange(target.Stream is null ? [name] : []);
            }
            else if (id.Value >= firstNew)
            {
                // Its first entries are missing, or were saved after a restart, so it may already have acknowledged writes.
                _unlisted.Add(id);
                TooNew.Add(name);
                own.DoubtAfter(newAfter);
            }
            else
            {
                Gaps.Add(new MissingStream(id, name, $"catalog {listing.Key.Name} lists it, but the folder has nothing of it from then"));
            }
        }
    }
}
