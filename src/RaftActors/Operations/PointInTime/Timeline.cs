using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>One history of one stream, from the files of all nodes: which of its moments can be restored.</summary>
internal sealed class Timeline
{
    /// <summary>An idle node writes a file every minute. For so long after one, its silence says that nothing has changed.</summary>
    public const long MaxSilence = 75_000;

    private readonly Dictionary<long, long> _confirmed = [];
    private readonly (string Version, long After, long Last)[] _sqliteVersions;

    /// <param name="files">At least one of them has a row.</param>
    /// <param name="unusable">Files to do without.</param>
    public Timeline(StreamFiles[] files, HashSet<string> unusable)
    {
        StreamFiles holder = files.MaxBy(static f => f.LastListed)!;
        (Row, LastListed) = (holder.Row!, holder.LastListed);
        _sqliteVersions = [.. files.SelectMany(static f => f.SqliteVersions)];

        // The files of a deleted stream expire after the retention, also if that is shorter.
        IsRemoved = holder.Node.LastTime - LastListed > Math.Min(MaxSilence, holder.Node.Retention);
        Skips = files.SelectMany(static f => f.Skips).DistinctBy(static skip => skip.Index)
            .ToDictionary(static s => s.Index, static s => s.Failure);
        Migrations = [.. files.SelectMany(static f => f.Migrations).Distinct().OrderBy(static migration => migration.Index)];
        foreach ((long index, long time, _) in files.SelectMany(static f => f.Ends))
        {
            _confirmed[index] = Math.Max(time, _confirmed.GetValueOrDefault(index));
        }

        AddSegments(
            Piece.Cover(files.SelectMany(static f => f.Runs).Where(run => !unusable.Contains(run.Path))),
            files.SelectMany(static f => f.Wholes).Where(whole => !unusable.Contains(whole.Path)));
        Last = _confirmed.Keys.Concat(Segments.Select(static segment => segment.Last)).Max();
        HasEnd = Segments is [.., var last] && last.Last == Last && last.Confirmed >= files.Max(static f => f.DoubtUntil);
        if (HasEnd && !files.Any(f => f.Ends.Exists(end => end.IsBehind && end.Index == Last)))
        {
            Segments[^1].Until = Math.Max(Segments[^1].Confirmed, LastListed + MaxSilence);
        }

        Begin = Segments.SelectMany(static s => s.Pieces.Take(1)).Take(1).Select(static piece => piece.Stored.Run.FirstTime)
            .Concat(files.Select(static f => f.FirstListed)).Min();
    }

    /// <summary>The latest row.</summary>
    public StreamRow Row { get; }

    public StreamId Id => new(Row.Key.Id);

    public string Label => Row.Name ?? Id.ToString();

    /// <summary>The earliest time at which it is known.</summary>
    public long Begin { get; }

    /// <summary>The last time at which a node has run it.</summary>
    public long LastListed { get; }

    /// <summary>The nodes have gone on without it.</summary>
    public bool IsRemoved { get; }

    /// <summary>The highest index that the folder has or should have.</summary>
    public long Last { get; }

    /// <summary>The last segment ends with the last entry that was saved. No file that is missing or damaged can have had more.</summary>
    public bool HasEnd { get; }

    /// <summary>By their indexes. Entries are missing between any two.</summary>
    public List<Segment> Segments { get; } = [];

    /// <summary>Its first leader has saved its first entry, so it has had no state before <see cref="Begin"/>.</summary>
    public bool HasFirstEntry => Segments is [{ After: 0, Pieces: [{ Stored.Run.Slack: 0 }, ..] }, ..];

    public IEnumerable<Segment> Restorable => Segments.Where(static segment => segment.Root is not null);

    /// <summary>The entries that the log skips, each with what it has thrown; null if an operator has decided.</summary>
    public Dictionary<long, string?> Skips { get; }

    /// <summary>Those that the nodes have noted, which they do since release 0.7.0.</summary>
    public StreamRow.Migration[] Migrations { get; }

    /// <summary>The latest state up to a time; null if there is none.</summary>
    public async Task<(StreamCut Cut, Segment Segment)?> LatestAsync(long time, CancellationToken cancellation)
    {
        if (Restorable.LastOrDefault(segment => segment.From <= time) is not { } segment)
        {
            return null;
        }

        (long index, long complete) = await segment.FindAsync(time, ConfirmedAt, cancellation).ConfigureAwait(false);
        return index == 0 ? null : (new StreamCut(this, segment, index, complete), segment);
    }

    /// <summary>The time up to which no entry after this one was committed; 0 if no row says so.</summary>
    public long ConfirmedAt(long index) => _confirmed.Where(end => end.Key <= index).Max(static end => (long?)end.Value) ?? 0;

    /// <summary>The versions of SQLite with which members have applied these entries, with commas; null if no row names one.</summary>
    public string? SqliteVersionsOf(long after, long last)
    {
        string[] versions =
        [
            .. _sqliteVersions.Where(used => Math.Max(used.After, after) < Math.Min(used.Last, last))
                .Select(static used => used.Version).Distinct().Order(StringComparer.Ordinal),
        ];
        return versions is [] ? null : string.Join(", ", versions);
    }

    /// <summary>The periods within these times that cannot be restored. Both ends are excluded.</summary>
    public IEnumerable<(long After, long Before)> GapsWithin(long after, long before)
    {
        foreach (Segment segment in Restorable.Where(segment => segment.From < before))
        {
            if (segment.From > after + 1)
            {
                yield return (after, segment.From);
            }

            after = Math.Max(after, segment.Until);
        }

        if (before > after + 1)
        {
            yield return (after, before);
        }
    }

    private void AddSegments(List<Piece> pieces, IEnumerable<WholeFile> wholes)
    {
        foreach (Piece piece in pieces)
        {
            Segments.AddRange(Segments is [.., var last] && last.Last == piece.After ? [] : [new Segment(piece.After)]);
            Segments[^1].Pieces.Add(piece);
        }

        foreach (WholeFile whole in wholes.OrderBy(static whole => (whole.Index, whole.Time)))
        {
            int at = Segments.FindLastIndex(segment => segment.After <= whole.Index);
            if (at < 0 || Segments[at].Last < whole.Index)
            {
                Segments.Insert(++at, new Segment(whole.Index));
            }

            Segments[at].Wholes.Add(whole);
        }

        foreach (Segment segment in Restorable)
        {
            long lastEntry = segment.Pieces is [.., var piece] && piece.Last == piece.Stored.Run.Last ? piece.Stored.Run.LastTime : 0;
            segment.Confirmed = ConfirmedAt(segment.Last);
            segment.Until = Math.Max(segment.From, Math.Max(lastEntry, segment.Confirmed));
        }
    }
}
