using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Internal.Members;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Produces the backup of all streams of a cluster, one after the other, each from one of the nodes that run it.</summary>
/// <remarks>
/// A catalog is copied before its streams, and that copy says which they are. A stream that is created later is thus in neither, and one
/// that is deleted before its turn is recorded as deleted. A stream that cannot be copied is tried again after the others.
/// </remarks>
internal sealed class ClusterBackup
{
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    /// <summary>A failure that takes this long was a wait for a node or a quorum, so the survey is out of date.</summary>
    private static readonly TimeSpan SlowFailure = TimeSpan.FromSeconds(1);

    private readonly ClusterSurvey _survey;
    private readonly RaftClock _clock;
    private readonly TimeSpan _retryTimeout;
    private readonly IReadOnlyList<CatalogKey> _localCatalogs;
    private readonly AbsentStreams? _absent;
    private readonly SortedDictionary<StreamId, Wanted> _wanted = [];
    private readonly Dictionary<CatalogKey, Wanted> _copiedCatalogs = [];

    // Sets of voters that were waited for in vain. Hundreds of streams may share one, and waiting for each would take hours.
    private readonly HashSet<string> _withoutQuorum = new(StringComparer.Ordinal);

    /// <summary>On a node.</summary>
    public ClusterBackup(ActorSystem system, RaftStreams streams)
    {
        _survey = new(system, streams, ((ExtendedActorSystem)system).Provider.DefaultAddress, NodeTimeout);
        _clock = streams.Environment.Clock;
        _retryTimeout = 2 * streams.Settings.StreamDefaults.ClientTimeout;
        _localCatalogs = streams.Environment.Catalogs.Keys;
        _absent = streams.Environment.Absent;
    }

    /// <summary>In a tool, in place of a node of release 0.3.0.</summary>
    public ClusterBackup(ActorSystem system, Address node, TimeSpan timeout)
    {
        _survey = new(system, null, node, timeout);
        _clock = new RaftClock(system.Scheduler, calendar: false);
        _retryTimeout = NodeTimeout;
        _localCatalogs = [];
    }

    private enum Outcome
    {
        Open,
        Copied,
        Deleted,
        Missing,
    }

    /// <summary>False to fail if a stream is missing, for a reader that would not notice.</summary>
    public bool MayHaveGaps { get; init; } = true;

    /// <summary>The name or id of the one stream to back up, with the catalog that says where it runs. Null for all.</summary>
    public string? Only { get; init; }

    /// <inheritdoc cref="BackupSource.OnCopying"/>
    public Action<string?>? OnCopying { get; init; }

    /// <exception cref="BackupException">No stream could be copied.</exception>
    public async Task WriteAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        try
        {
            await SurveyFirstAsync(cancellation).ConfigureAwait(false);
            while (NextGroup() is [_, ..] group)
            {
                await CopyAllAsync(group, writer, cancellation).ConfigureAwait(false);
            }
        }
        catch (InvalidOperationException e)
        {
            // An actor system that is terminating creates no actors.
            throw new BackupException($"The backup failed: {e.FullMessage()}", e);
        }

        MissingStream[] missing = [.. With(Outcome.Missing).Select(s => new MissingStream(s.Id, s.Name, WhyMissing(s)))];
        if (!With(Outcome.Copied).Any() || (missing.Length > 0 && !MayHaveGaps))
        {
            throw new BackupException(missing is [var one, ..]
                ? $"Stream {one.Name ?? one.Id.ToString()} cannot be backed up. {one.Reason}"
                : Only is null ? "There is no stream to back up." : $"No node that answers runs a stream '{Only}'.");
        }

        await writer.EndAsync(new BackupGaps(missing, [.. With(Outcome.Deleted).Select(s => s.Id)])).ConfigureAwait(false);
    }

    /// <summary>While all nodes start or stop, a stream may run on none. The file would lack it, and look complete.</summary>
    private async Task SurveyFirstAsync(CancellationToken cancellation)
    {
        string[] absent = _absent?.Names ?? [];
        await _survey.RefreshAsync(cancellation).ConfigureAwait(false);
        IEnumerable<string> found = _survey.Streams.Select(s => s.Name ?? $"{s.Stream}");
        if (Only is null && absent.Union(_absent?.Names ?? []).Except(found).FirstOrDefault() is { } name)
        {
            throw new BackupException($"Stream {name} cannot be backed up now: {AbsentStreams.Cause}, and no other that answers runs it.");
        }
    }

    private IEnumerable<Wanted> With(Outcome outcome) => _wanted.Values.Where(s => s.Outcome == outcome);

    private void Want(Wanted stream)
    {
        if (Only is null || Only == stream.Id.ToString() || $"{Only}/".StartsWith($"{stream.Name}/", StringComparison.Ordinal))
        {
            _wanted.TryAdd(stream.Id, stream);
        }
    }

    /// <summary>A catalog that this node does not know still comes before its streams, because their names have one more slash.</summary>
    private List<Wanted> NextGroup()
    {
        foreach (SurveyedReplica found in _survey.Streams.Where(s => !_copiedCatalogs.Keys.Any(c => c.Owns(s.Stream, s.Name))))
        {
            CatalogKey? catalog = _localCatalogs.FirstOrDefault(c => c.Owns(found.Stream, found.Name));
            Want(new Wanted(found.Stream, found.Name, catalog));
        }

        return [.. With(Outcome.Open).GroupBy(s => s.Catalog is null ? s.Name.AsSpan().Count('/') : int.MaxValue).MinBy(g => g.Key)
            ?? Enumerable.Empty<Wanted>()];
    }

    private async Task CopyAllAsync(List<Wanted> open, BackupWriter writer, CancellationToken cancellation)
    {
        TimeSpan? deadline = null;
        for (TimeSpan pause = FirstPause; ; pause = Backoff.Doubled(pause, LongestPause))
        {
            foreach (Wanted stream in open)
            {
                if (await TryCopyAsync(stream, writer, cancellation).ConfigureAwait(false) is { } held)
                {
                    (stream.Outcome, deadline) = (Outcome.Copied, null);
                    await TakeListingAsync(stream, held.Listing, cancellation).ConfigureAwait(false);
                }
            }

            open.RemoveAll(s => s.Outcome != Outcome.Open);
            await FindDeletedAsync(open, cancellation).ConfigureAwait(false);
            foreach (Wanted stream in open.Where(s => s.Outcome == Outcome.Open))
            {
                // Only a stream of a catalog can turn up on another node.
                bool isGone = stream.Catalog is null && Array.TrueForAll(_survey.ReplicasOf(stream.Id), r => r.IsLogOnly);
                stream.Outcome = isGone || _clock.Now >= deadline ? Outcome.Missing : Outcome.Open;
            }

            open.RemoveAll(s => s.Outcome != Outcome.Open);
            if (open.Count == 0)
            {
                return;
            }

            deadline ??= _clock.Now + _retryTimeout;
            await Task.Delay(pause, cancellation).ConfigureAwait(false);
            await _survey.RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task TakeListingAsync(Wanted catalog, CatalogListing? listing, CancellationToken cancellation)
    {
        if (listing is null)
        {
            return;
        }

        _copiedCatalogs[listing.Key] = catalog;
        foreach (Wanted surveyed in With(Outcome.Open).Where(s => listing.Key.Owns(s.Id, s.Name)).ToArray())
        {
            _wanted.Remove(surveyed.Id);
        }

        foreach ((StreamId id, string name) in listing.Streams)
        {
            Want(new Wanted(id, name, listing.Key));
        }

        if (_survey.Learn(listing.Nodes))
        {
            await _survey.RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    private async Task FindDeletedAsync(List<Wanted> open, CancellationToken cancellation)
    {
        foreach ((CatalogKey key, Wanted catalog) in _copiedCatalogs.Where(c => open.Exists(s => s.Catalog == c.Key)))
        {
            if (await TryCopyAsync(catalog, null, cancellation).ConfigureAwait(false) is { Listing: { } now })
            {
                open.FindAll(s => s.Catalog == key && !now.Streams.ContainsKey(s.Id)).ForEach(s => s.Outcome = Outcome.Deleted);
            }
        }
    }

    /// <summary>Tries each replica once. Without a writer, the stream is only read.</summary>
    private async Task<HeldStream?> TryCopyAsync(Wanted stream, BackupWriter? writer, CancellationToken cancellation)
    {
        HashSet<NodeId> tried = [];
        while (Array.Find(_survey.ReplicasOf(stream.Id), IsWorthTrying) is { } replica)
        {
            tried.Add(replica.Node);
            TimeSpan began = _clock.Now;
            try
            {
                return await CopyAsync(stream, replica, writer, cancellation).ConfigureAwait(false);
            }
            catch (RaftActorsException e)
            {
                cancellation.ThrowIfCancellationRequested();
                stream.Failure = tried.Count == 1 ? e.FullMessage() : stream.Failure;
            }

            if (_clock.Now - began >= SlowFailure)
            {
                if (!replica.SeemsToHaveQuorum)
                {
                    _withoutQuorum.Add(replica.Voters);
                }

                await _survey.RefreshAsync(cancellation).ConfigureAwait(false);
            }
        }

        return null;

        bool IsWorthTrying(SurveyedReplica r) => !tried.Contains(r.Node) && (r.SeemsToHaveQuorum || !_withoutQuorum.Contains(r.Voters));
    }

    private async Task<HeldStream> CopyAsync(Wanted stream, SurveyedReplica replica, BackupWriter? writer, CancellationToken cancellation)
    {
        bool hasBegun = false;
        try
        {
            return await BackupPipe.ReadAsync((to, stop) => _survey.FetchAsync(replica, to, OnCopying, stop), ReadAsync, cancellation)
                .ConfigureAwait(false);
        }
        catch (RaftActorsException) when (hasBegun)
        {
            await writer!.DiscardStreamAsync().ConfigureAwait(false);
            throw;
        }

        async Task<HeldStream> ReadAsync(Stream bytes)
        {
            BackupReader reader = new(bytes, $"The backup from node {replica.Node}", null);
            return (await StreamScan.ReadAllAsync(reader, writer is null ? null : PassOnAsync, cancellation).ConfigureAwait(false))[0];

            Task PassOnAsync()
            {
                hasBegun = true;
                return reader.Entries is { } batch ? writer!.WriteEntriesAsync(batch)
                    : !reader.SnapshotData.IsEmpty ? writer!.WriteSnapshotAsync(reader.SnapshotData)
                    : writer!.BeginStreamAsync(reader.Streams[0] with { Catalog = stream.Catalog ?? reader.Streams[0].Catalog });
            }
        }
    }

    private string WhyMissing(Wanted stream) => stream.Failure ?? (_survey.ReplicasOf(stream.Id) is [_, ..] replicas
        ? $"It has no quorum. Its members that answer: {string.Join(", ", replicas.Select(r => r.Node).Order())}."
        : "No node that answers runs it.");

    private sealed class Wanted(StreamId id, string? name, CatalogKey? catalog)
    {
        public StreamId Id => id;

        public string? Name => name;

        public CatalogKey? Catalog => catalog;

        public Outcome Outcome { get; set; }

        /// <summary>What the most promising replica said in the last attempt.</summary>
        public string? Failure { get; set; }
    }
}
