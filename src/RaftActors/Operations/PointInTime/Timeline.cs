using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// One stream under one identity and generation, joined from the files of all nodes: which of its entries the folder has, and which moments
/// can be restored. Times are Unix milliseconds.
/// </summary>
internal sealed class Timeline
{
    /// <summary>
    /// For how many milliseconds after a log file the lack of another means that nothing has changed. An idle node writes a file every
    /// minute, so after longer it is down, or files are missing.
    /// </summary>
    public const long MaxSilence = 75_000;

    /// <summary>
    /// For each index that a node has reported as its last saved one: the latest time, in Unix milliseconds, up to which no later entry was
    /// committed; 0 if not known. A restore to any moment until then needs no later entry.
    /// </summary>
    private readonly Dictionary<long, long> _confirmedUntil = [];

    /// <summary>The SQLite versions of all members, each with the range of entries that it may have applied.</summary>
    private readonly (string Version, long After, long Last)[] _sqliteVersions;

    /// <summary>
    /// Joins the entries and whole backups that all nodes have saved of one stream into segments, which are ranges without a hole, and
    /// determines until when each can be restored.
    /// </summary>
    /// <param name="files">What each node has of the stream. At least one has a row.</param>
    /// <param name="unusable">The paths of missing or damaged files, which are left out.</param>
    public Timeline(StreamFiles[] files, HashSet<string> unusable)
    {
        // A node that has only placeholders knows nothing about the entries, so it must not extend the time that they can restore.
        StreamFiles latest = files.MaxBy(static f => (f.IsBackedUp, f.LastListed))!;
        Row = latest.Row!;
        IsPlaceholder = !latest.IsBackedUp;
        LastListed = latest.LastListed;
        FirstNodeSince = files.MinBy(static f => f.FirstListed)!.Node.FirstTime;
        _sqliteVersions = [.. files.SelectMany(static f => f.SqliteVersions)];

        // The files of a deleted stream expire after the retention, also if that is shorter.
        IsRemoved = latest.Node.LastTime - LastListed > Math.Min(MaxSilence, latest.Node.Retention);
        Skips = files.SelectMany(static f => f.Skips).DistinctBy(static skip => skip.Index)
            .ToDictionary(static s => s.Index, static s => s.Failure);
        Migrations = [.. files.SelectMany(static f => f.Migrations).Distinct().OrderBy(static migration => migration.Index)];
        foreach ((long index, long time, _) in files.SelectMany(static f => f.Ends))
        {
            _confirmedUntil[index] = Math.Max(time, _confirmedUntil.GetValueOrDefault(index));
        }

        AddSegments(
            RunSlice.Cover(files.SelectMany(static f => f.Runs).Where(run => !unusable.Contains(run.Path))),
            files.SelectMany(static f => f.Wholes).Where(whole => !unusable.Contains(whole.Path)));
        Last = _confirmedUntil.Keys.Concat(Segments.Select(static segment => segment.Last)).Max();
        HasNewestEntries = Segments is [.., var last] && last.Last == Last && last.Confirmed >= files.Max(static f => f.UnreadableUntil);
        bool isAnyMemberAhead = files.Any(f => f.Ends.Exists(end => end.IsBehind && end.Index == Last));
        if (HasNewestEntries && !isAnyMemberAhead)
        {
            Segments[^1].Until = Math.Max(Segments[^1].Confirmed, LastListed + MaxSilence);
        }

        Begin = Segments.SelectMany(static s => s.Slices.Take(1)).Take(1).Select(static slice => slice.Stored.Run.FirstTime)
            .Concat(files.Select(static f => f.FirstListed)).Min();
    }

    /// <summary>
    /// The latest description of the stream in a log file's header, with its name and catalog, from the node that listed it last.
    /// </summary>
    public StreamRow Row { get; }

    /// <summary>True if the nodes have only noted that the stream exists, and none has begun to back it up.</summary>
    public bool IsPlaceholder { get; }

    public StreamId Id => new(Row.Key.Id);

    /// <summary>The stream's name, or its id if it has none, for messages.</summary>
    public string Label => Row.Name ?? Id.ToString();

    /// <summary>The earliest time at which the folder knows the stream: the commit of its first saved entry, or its first row.</summary>
    public long Begin { get; }

    /// <summary>The time of the first log file of the node that has listed the stream first.</summary>
    public long FirstNodeSince { get; }

    /// <summary>The last time at which a node's log files listed the stream.</summary>
    public long LastListed { get; }

    /// <summary>
    /// True if the stream was stopped or deleted: the node that listed it last has kept writing files without it for some time.
    /// </summary>
    public bool IsRemoved { get; }

    /// <summary>The highest index that the folder has, or that a row says it should have.</summary>
    public long Last { get; }

    /// <summary>
    /// True if the last segment ends with the last entry that was ever saved, and no missing or damaged file can have had more.
    /// </summary>
    public bool HasNewestEntries { get; }

    /// <summary>The ranges of the log that the folder has, in order. Entries are missing between any two.</summary>
    public List<Segment> Segments { get; } = [];

    /// <summary>
    /// True if the stream's first leader has saved its first entry with the exact commit time. That proves that the stream had no state
    /// before <see cref="Begin"/>, so a restore to an earlier moment loses nothing by leaving it out.
    /// </summary>
    public bool HasFirstEntry => Segments is [{ After: 0, Slices: [{ Stored.Run.Slack: 0 }, ..] }, ..];

    /// <summary>
    /// The ranges of saved entries that have a state to start from: a whole backup, or the empty state before the first entry.
    /// </summary>
    public IEnumerable<Segment> Restorable => Segments.Where(static segment => segment.FirstRestorableIndex is not null);

    /// <summary>
    /// The indexes of the entries that the stream skips instead of applying them. The value is the failure that applying the entry caused,
    /// or null if an operator decided to skip it.
    /// </summary>
    public Dictionary<long, string?> Skips { get; }

    /// <summary>The stream's migrations in log order, as far as rows report them. Nodes do so since release 0.7.0.</summary>
    public StreamRow.Migration[] Migrations { get; }

    /// <summary>
    /// Finds the latest state that can be restored up to a time, and its segment; null if there is none. The state may be older than that
    /// time if the folder has a gap there.
    /// </summary>
    public async Task<(StreamCut Cut, Segment Segment)?> LatestCutAsync(long time, CancellationToken cancellation)
    {
        if (Restorable.LastOrDefault(segment => segment.From <= time) is not { } segment)
        {
            return null;
        }

        (long index, long complete) = await segment.FindCutAsync(time, ConfirmedAt, cancellation).ConfigureAwait(false);
        return index == 0 ? null : (new StreamCut(this, segment, index, complete), segment);
    }

    /// <summary>
    /// The time in Unix milliseconds up to which the nodes' log files confirm that no entry after this index was committed; 0 if none does.
    /// </summary>
    public long ConfirmedAt(long index) => _confirmedUntil.Where(end => end.Key <= index).Max(static end => (long?)end.Value) ?? 0;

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

    /// <summary>The periods between two times that no segment of this stream can restore. All ends are excluded.</summary>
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

    /// <summary>
    /// Builds <see cref="Segments"/>: groups consecutive slices, puts each whole backup into the segment that has its index or into one of
    /// its own, and sets until when each can be restored.
    /// </summary>
    private void AddSegments(List<RunSlice> slices, IEnumerable<WholeFile> wholes)
    {
        foreach (RunSlice slice in slices)
        {
            if (Segments.Count == 0 || Segments[^1].Last != slice.After)
            {
                Segments.Add(new Segment(slice.After));
            }

            Segments[^1].Slices.Add(slice);
        }

        foreach (WholeFile whole in wholes.OrderBy(static whole => (whole.Index, whole.Time)))
        {
            int at = Segments.FindLastIndex(segment => segment.After <= whole.Index);
            if (at < 0 || Segments[at].Last < whole.Index)
            {
                at++;
                Segments.Insert(at, new Segment(whole.Index));
            }

            Segments[at].Wholes.Add(whole);
        }

        foreach (Segment segment in Restorable)
        {
            long lastEntry = segment.Slices is [.., var slice] && slice.Last == slice.Stored.Run.Last ? slice.Stored.Run.LastTime : 0;
            segment.Confirmed = ConfirmedAt(segment.Last);
            segment.Until = Math.Max(segment.From, Math.Max(lastEntry, segment.Confirmed));
        }
    }
}
