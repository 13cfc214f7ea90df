namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// The backups of one cluster in a backup folder, from the folders of all its nodes. A restored cluster has another history. Times are Unix
/// milliseconds.
/// </summary>
internal sealed class History
{
    /// <summary>
    /// Within this many milliseconds after a node's first log file, its files list all streams that it was already running. A stream
    /// that appears so early is therefore taken to be older than the backups, and not newly created.
    /// </summary>
    private const long InitialListingTime = 10_000;

    /// <summary>
    /// How many milliseconds a whole backup may be newer than the newest log file. A node that takes whole backups writes log files more
    /// often than this, so a later backup has a wrong date.
    /// </summary>
    private const long MaxWholeLead = 15_000;

    /// <summary>
    /// The paths of the missing or damaged backup files that <see cref="TryExclude"/> was given. A restore plans without them.
    /// </summary>
    private readonly HashSet<string> _unusable = new(StringComparer.Ordinal);

    /// <summary>
    /// Joins the folders of one cluster's nodes, whose headers have been read, into timelines: what the backups hold of each stream.
    /// </summary>
    public History(NodeFiles[] nodes)
    {
        Nodes = [.. nodes.OrderBy(static node => node.Started).ThenBy(static node => node.Name, StringComparer.Ordinal)];
        Started = Nodes[0].Started;
        FirstTime = nodes.Min(static node => node.FirstTime);
        Streams = BuildStreams();
        End = FindEnd();
    }

    /// <summary>The folders of the cluster's nodes, in the order in which they started.</summary>
    public NodeFiles[] Nodes { get; }

    /// <summary>The name of the history's oldest node folder, by which operators choose it with <c>--history</c>.</summary>
    public string Name => Nodes[0].Name;

    /// <summary>
    /// When the history began: the earliest start of a process that its files report, unless <see cref="StartAfterIfContinues"/> has
    /// moved it. Histories are ordered by it.
    /// </summary>
    public long Started { get; private set; }

    /// <summary>The time of the earliest log file that any of the nodes still has.</summary>
    public long FirstTime { get; }

    /// <summary>
    /// When the history ends: the time of its newest log file, or of a later whole backup that makes a stream restorable.
    /// </summary>
    public long End { get; }

    /// <summary>The oldest moment that must still be restorable: the history's end, less the shortest retention of its nodes.</summary>
    public long RetainedSince => End - Nodes.Min(static node => node.Retention);

    /// <summary>
    /// True if the cluster has come from a restore or a forced recovery, as its terms show, rather than been founded empty.
    /// </summary>
    public bool IsRestored => Nodes.Any(static node => node.Terms.Any(static seen => Epochs.IsAfterLeap(new Term(seen.Term))));

    /// <summary>
    /// For each stream, in the order of their ids: its timelines, each of which is what the backups hold of one continuous log. A stream
    /// has several, oldest first, after a forced recovery or if it was founded again.
    /// </summary>
    public Timeline[][] Streams { get; private set; }

    /// <summary>The timelines of all streams as one sequence. Each is what the backups hold of one continuous log of a stream.</summary>
    public IEnumerable<Timeline> Timelines => Streams.SelectMany(static stream => stream);

    /// <summary>
    /// When streams were deleted from their catalogs, in Unix milliseconds, as far as <see cref="DeletedTenants"/> has found out. That the
    /// backups lack such a stream after this time does not count as a gap.
    /// </summary>
    public Dictionary<StreamId, long> Deletions { get; } = [];

    /// <summary>The paths of the log files within the retention that are missing, as the files after them show.</summary>
    public IEnumerable<string> MissingFiles => Nodes.SelectMany(node => node.MissingSince(RetainedSince));

    /// <summary>
    /// Moves <see cref="Started"/> after the end of another history, if that consists of folders which this cluster has left behind: those
    /// of lost disks, and of nodes that were removed or that a forced recovery has excluded. Without a shared folder nobody expires their
    /// files, and they become a history of their own once the other nodes have no files left from that time.
    /// </summary>
    public void StartAfterIfContinues(History other)
    {
        bool hasOutlived = Started <= other.End && other.End < FirstTime;
        if (hasOutlived && Continues(other))
        {
            Started = other.End + 1;
        }
    }

    /// <summary>
    /// True if this history may be a later part of the other's cluster: they share the identity of a stream, and a forced recovery has not
    /// given such a stream a later generation there than here. A cluster that was restored from a backup, or founded again, has new
    /// identities.
    /// </summary>
    public bool Continues(History other) => CompareGenerations(other).Min() >= 0;

    /// <summary>
    /// True if the other history is of nodes that a forced recovery of this cluster has excluded, and they have had no leader within the
    /// retention. They may still write files, but have only writes that the operator gave up with the recovery.
    /// </summary>
    public bool HasLeftBehind(History other) =>
        Continues(other) && CompareGenerations(other).Max() > 0 && other.Nodes.Max(static node => node.LastActive) < RetainedSince;

    /// <summary>
    /// Leaves these damaged or missing files out, and computes again what the other files can restore. Returns false, and does nothing, if
    /// all were excluded already.
    /// </summary>
    public bool TryExclude(params string[] paths)
    {
        int excludedBefore = _unusable.Count;
        _unusable.UnionWith(paths);
        if (_unusable.Count == excludedBefore)
        {
            return false;
        }

        Streams = BuildStreams();
        return true;
    }

    /// <summary>
    /// For each stream that had begun by a moment, the timeline that was current then. The stream may have been removed since.
    /// </summary>
    public IEnumerable<Timeline> At(long moment) =>
        Streams.Select(stream => stream.LastOrDefault(timeline => BeginOf(timeline, stream) <= moment)).OfType<Timeline>();

    /// <summary>
    /// The periods that each stream cannot be restored to although it existed, ordered by their beginnings. Both ends are excluded.
    /// </summary>
    public IEnumerable<(Timeline Stream, long After, long Before)> Gaps() =>
        from stream in Streams
        from numbered in stream.Index()
        let timeline = numbered.Item
        let end = numbered.Index + 1 < stream.Length ? stream[numbered.Index + 1].Begin : EndOfLast(timeline)
        from gap in timeline.GapsWithin(BeginOf(timeline, stream) - 1, Math.Min(end, DeletionOf(timeline)))
        orderby gap.After
        select (timeline, gap.After, gap.Before);

    /// <summary>The timelines that a restore of this target reads: those of the streams that it asks for, and of their catalogs.</summary>
    public HashSet<Timeline> NeededBy(RestoreTarget target)
    {
        HashSet<string?> catalogs = [.. Timelines.Where(target.Names).Select(static timeline => timeline.Row.Catalog?.Name)];
        return [.. Timelines.Where(timeline => target.Names(timeline) || (timeline.Row.IsCatalog && catalogs.Contains(timeline.Row.Name)))];
    }

    /// <summary>The periods to which all streams of a target can be restored, oldest first. Both ends are included.</summary>
    public List<(long From, long Until)> Periods(RestoreTarget target)
    {
        HashSet<Timeline> needed = NeededBy(target);
        List<(long From, long Until)> periods = [];
        long from = Timelines.Where(target.Names).Min(static timeline => (long?)timeline.Begin) ?? long.MaxValue;
        long end = Timelines.Where(target.Names)
            .Max(timeline => (long?)Math.Min(timeline.IsRemoved ? timeline.LastListed : End, DeletionOf(timeline) - 1)) ?? 0;
        foreach ((_, long after, long before) in Gaps().Where(gap => needed.Contains(gap.Stream)))
        {
            long until = Math.Min(after, end);
            if (from <= until)
            {
                periods.Add((from, until));
            }

            from = Math.Max(from, before);
        }

        return from <= end ? [.. periods, (from, end)] : periods;
    }

    /// <summary>
    /// Orders the timelines of one stream id: identities by their beginnings, and within one by generation. Times would not do for
    /// generations: when their early files have expired, the later one may seem to begin first.
    /// </summary>
    private static Timeline[] InOrder(IEnumerable<Timeline> stream) =>
    [
        .. stream.GroupBy(static timeline => timeline.Row.Key.Identity).OrderBy(static same => same.Min(static timeline => timeline.Begin))
            .SelectMany(static same => same.OrderBy(static timeline => timeline.Row.Key.Generation)),
    ];

    /// <summary>
    /// Drops those timelines of one stream id that are placeholders and begin after its backups. They come from a member with another
    /// identity that never reaches a leader, such as one with an old disk, and must not count as the stream's newest timeline.
    /// </summary>
    private static IEnumerable<Timeline> WithoutStrayPlaceholders(IEnumerable<Timeline> stream)
    {
        long backedUpSince = stream.Min(static timeline => timeline.IsPlaceholder ? long.MaxValue : timeline.Begin);
        return stream.Where(timeline => !timeline.IsPlaceholder || timeline.Begin < backedUpSince);
    }

    /// <summary>For each stream that both histories have with the same identity: above 0 if its generation is later here.</summary>
    private IEnumerable<int?> CompareGenerations(History other) =>
        from own in Streams.Select(static stream => stream[^1].Row.Key)
        join theirs in other.Streams.Select(static stream => stream[^1].Row.Key)
            on (own.Id, own.Identity) equals (theirs.Id, theirs.Identity)
        select (int?)own.Generation.CompareTo(theirs.Generation);

    /// <summary>When a tenant was deleted from its catalog; <see cref="long.MaxValue"/> if no deletion is known.</summary>
    private long DeletionOf(Timeline timeline) => Deletions.GetValueOrDefault(timeline.Id, long.MaxValue);

    /// <summary>
    /// The time from which a stream's newest timeline need not be restorable, so that the search for gaps ends there: when the stream was
    /// removed, or else just after the end of the backups.
    /// </summary>
    private long EndOfLast(Timeline timeline) => timeline.IsRemoved ? timeline.LastListed : End + 1;

    /// <summary>
    /// Since when a timeline's stream has existed, which may be before the folder has anything of it; 0 if it is older than the backups. A
    /// restore to any later moment needs the stream.
    /// </summary>
    /// <param name="timeline">One of the stream's timelines.</param>
    /// <param name="stream">All its timelines, oldest first.</param>
    private long BeginOf(Timeline timeline, Timeline[] stream)
    {
        if (timeline != stream[0] || timeline.Row.Catalog is not null)
        {
            return timeline.Begin;
        }

        // A catalog is older than its tenants, also if they have reached the folder first.
        IEnumerable<Timeline> tenants = timeline.Row.IsCatalog ? Timelines.Where(t => t.Row.Catalog?.Name == timeline.Row.Name) : [];
        long begin = tenants.Append(timeline).Min(static t => t.Begin);

        // A stream that the backups have found when they began is older than they can tell. They may begin node by node, and the first
        // nodes need not run every stream.
        long found = timeline.HasFirstEntry ? FirstTime : timeline.FirstNodeSince;
        return begin <= found + InitialListingTime ? 0 : begin;
    }

    /// <summary>
    /// Computes <see cref="End"/>. A node is healthy as soon as its streams have their whole backups, and may be lost before it writes
    /// another log file. Without the times of those backups, the history would end before its first restorable moment.
    /// </summary>
    private long FindEnd()
    {
        long logged = Nodes.Max(static node => node.LastTime);
        IEnumerable<long> restorableFrom =
            from timeline in Timelines
            where timeline.Row.Chain.Whole is null
            from segment in timeline.Restorable
            where segment.From <= logged + MaxWholeLead
            select segment.From;
        return restorableFrom.Append(logged).Max();
    }

    /// <summary>
    /// Joins the files of all nodes into one timeline for each stream key, without the unusable files, grouped by stream id.
    /// </summary>
    private Timeline[][] BuildStreams() =>
    [
        .. Nodes.SelectMany(static node => node.Streams.Values).GroupBy(static files => files.Key)
            .Where(static files => files.Any(static f => f.Row is not null))
            .Select(files => new Timeline([.. files], _unusable))
            .GroupBy(static timeline => timeline.Id)
            .Select(WithoutStrayPlaceholders)
            .Select(InOrder)
            .OrderBy(static stream => stream[0].Id),
    ];
}
