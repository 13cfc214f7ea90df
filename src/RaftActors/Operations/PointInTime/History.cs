namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The backups of one cluster in a backup folder. A restore begins another history.</summary>
internal sealed class History
{
    /// <summary>The streams that a cluster runs when its backups begin are all in its files within this time.</summary>
    private const long StartTime = 10_000;

    /// <summary>A node that takes whole backups writes a log file more often than this, so a later backup has a wrong date.</summary>
    private const long MaxWholeLead = 15_000;

    private readonly HashSet<string> _unusable = new(StringComparer.Ordinal);
    private readonly long _firstTime;

    public History(NodeFiles[] nodes)
    {
        Nodes = [.. nodes.OrderBy(static node => node.Started).ThenBy(static node => node.Name, StringComparer.Ordinal)];
        Started = Nodes[0].Started;
        _firstTime = nodes.Min(static node => node.FirstTime);
        Streams = Build();
        End = FindEnd();
    }

    public NodeFiles[] Nodes { get; }

    /// <summary>The name of its oldest node folder.</summary>
    public string Name => Nodes[0].Name;

    public long Started { get; private set; }

    /// <summary>The time of its newest log file, or of a later whole backup that makes a stream restorable.</summary>
    public long End { get; }

    /// <summary>The oldest moment that its retention promises.</summary>
    public long Promised => End - Nodes.Min(static node => node.Retention);

    /// <summary>It has come from a restore or a forced recovery, rather than been founded empty.</summary>
    public bool IsRestored => Nodes.Any(static node => node.Terms.Any(static seen => Epochs.IsAfterLeap(new Term(seen.Term))));

    /// <summary>By their ids. A stream has several timelines, oldest first, after a forced recovery or if it was founded again.</summary>
    public Timeline[][] Streams { get; private set; }

    public IEnumerable<Timeline> Timelines => Streams.SelectMany(static stream => stream);

    /// <summary>From when on their catalogs no longer list tenants, as far as <see cref="DeletedTenants"/> has asked.</summary>
    public Dictionary<StreamId, long> Deletions { get; } = [];

    /// <summary>The log files within the retention that are not there, although later ones are.</summary>
    public IEnumerable<string> MissingFiles => Nodes.SelectMany(node => node.MissingSince(Promised));

    /// <summary>
    /// Lets it start at the end of the other, if that has the nodes which a forced recovery of this cluster has left behind. Without a
    /// shared folder nobody expires their files, and they become a history of their own once the survivors have nothing left from before.
    /// </summary>
    public void StartAfterIfRecoveredFrom(History other)
    {
        bool hasOutlived = Started <= other.End && other.End < _firstTime;
        IEnumerable<bool> isRecovered =
            from own in Streams.Select(static stream => stream[^1])
            join theirs in other.Streams.Select(static stream => stream[^1]) on own.Id equals theirs.Id
            select own.Row.Key.Identity == theirs.Row.Key.Identity && own.Row.Key.Generation > theirs.Row.Key.Generation;
        if (hasOutlived && isRecovered.Contains(true))
        {
            Started = other.End + 1;
        }
    }

    /// <summary>Goes on without files that are damaged or missing. False if they have been left out already.</summary>
    public bool TryExclude(params string[] paths)
    {
        bool isNew = paths.Count(_unusable.Add) > 0;
        Streams = isNew ? Build() : Streams;
        return isNew;
    }

    /// <summary>The timeline of each stream that has existed at a moment.</summary>
    public IEnumerable<Timeline> At(long moment) =>
        Streams.Select(stream => stream.LastOrDefault(timeline => BeginOf(timeline, stream) <= moment)).OfType<Timeline>();

    /// <summary>The periods that a stream cannot be restored to, without their ends, by their beginnings.</summary>
    public IEnumerable<(Timeline Stream, long After, long Before)> Gaps() =>
        from stream in Streams
        from numbered in stream.Index()
        let timeline = numbered.Item
        let end = numbered.Index + 1 < stream.Length ? stream[numbered.Index + 1].Begin : timeline.IsRemoved ? timeline.LastListed : End + 1
        from gap in timeline.GapsWithin(BeginOf(timeline, stream) - 1, Math.Min(end, DeletionOf(timeline)))
        orderby gap.After
        select (timeline, gap.After, gap.Before);

    /// <summary>The streams of a target, with their catalogs.</summary>
    public HashSet<Timeline> NeededBy(RestoreTarget target)
    {
        HashSet<string?> catalogs = [.. Timelines.Where(target.Names).Select(static timeline => timeline.Row.Catalog?.Name)];
        return [.. Timelines.Where(timeline => target.Names(timeline) || (timeline.Row.IsCatalog && catalogs.Contains(timeline.Row.Name)))];
    }

    /// <summary>The periods that the streams of a target can be restored to, with their ends.</summary>
    public List<(long From, long Until)> Periods(RestoreTarget target)
    {
        HashSet<Timeline> needed = NeededBy(target);
        List<(long From, long Until)> periods = [];
        long from = Timelines.Where(target.Names).Min(static timeline => (long?)timeline.Begin) ?? long.MaxValue;
        long end = Timelines.Where(target.Names)
            .Max(timeline => (long?)Math.Min(timeline.IsRemoved ? timeline.LastListed : End, DeletionOf(timeline) - 1)) ?? 0;
        foreach ((_, long after, long before) in Gaps().Where(gap => needed.Contains(gap.Stream)))
        {
            periods.AddRange(from <= Math.Min(after, end) ? [(from, Math.Min(after, end))] : []);
            from = Math.Max(from, before);
        }

        return from <= end ? [.. periods, (from, end)] : periods;
    }

    /// <summary>When the early files of two generations have expired, the later one may seem to begin first.</summary>
    private static Timeline[] InOrder(IEnumerable<Timeline> stream) =>
    [
        .. stream.GroupBy(static timeline => timeline.Row.Key.Identity).OrderBy(static same => same.Min(static timeline => timeline.Begin))
            .SelectMany(static same => same.OrderBy(static timeline => timeline.Row.Key.Generation)),
    ];

    private long DeletionOf(Timeline timeline) => Deletions.GetValueOrDefault(timeline.Id, long.MaxValue);

    /// <summary>Since when the stream has existed, which may be before the folder has anything of it.</summary>
    private long BeginOf(Timeline timeline, Timeline[] stream)
    {
        if (timeline != stream[0] || timeline.Row.Catalog is not null)
        {
            return timeline.Begin;
        }

        // A catalog is older than its tenants, also if they have reached the folder first.
        IEnumerable<Timeline> tenants = timeline.Row.IsCatalog ? Timelines.Where(t => t.Row.Catalog?.Name == timeline.Row.Name) : [];
        long begin = tenants.Append(timeline).Min(static t => t.Begin);

        // A stream that the backups have found when they began is older than they can tell.
        return begin <= _firstTime + StartTime ? 0 : begin;
    }

    /// <summary>
    /// A node is healthy as soon as its streams have their whole backups, and may be lost before it writes another log file. Without the
    /// times of those backups, the history would end before its first moment that can be restored.
    /// </summary>
    private long FindEnd()
    {
        long logged = Nodes.Max(static node => node.LastTime);
        IEnumerable<long> rooted =
            from timeline in Timelines
            where timeline.Row.Chain.Whole is null
            from segment in timeline.Restorable
            where segment.From <= logged + MaxWholeLead
            select segment.From;
        return rooted.Append(logged).Max();
    }

    private Timeline[][] Build() =>
    [
        .. Nodes.SelectMany(static node => node.Streams.Values).GroupBy(static files => files.Key)
            .Where(static files => files.Any(static f => f.Row is not null))
            .Select(files => new Timeline([.. files], _unusable))
            .GroupBy(static timeline => timeline.Id)
            .Select(InOrder)
            .OrderBy(static stream => stream[0].Id),
    ];
}
