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
    /// <summary>How long the backup waits for another node's answer.</summary>
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The pause before the streams that could not be copied are tried again. It doubles after each round.</summary>
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The limit of the doubling pause between rounds of retries.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    /// <summary>
    /// If copying a stream fails only after this long, it has waited for a node or a quorum. The backup then asks the nodes again which
    /// streams they run.
    /// </summary>
    private static readonly TimeSpan SlowFailure = TimeSpan.FromSeconds(1);

    /// <summary>Knows which nodes run which streams, and fetches a stream from one of them.</summary>
    private readonly ClusterSurvey _survey;

    private readonly RaftClock _clock;

    /// <summary>How long streams are retried without any being copied, before they count as missing.</summary>
    private readonly TimeSpan _retryTimeout;

    /// <summary>
    /// The catalogs that this node runs. They tell which streams a catalog has created (its tenants), so that those are copied after their
    /// catalog.
    /// </summary>
    private readonly IReadOnlyList<CatalogKey> _localCatalogs;

    /// <summary>The declared streams that this node has not started yet or has stopped for its shutdown.</summary>
    private readonly AbsentStreams _absent;

    /// <summary>The streams that belong in the backup, as far as they are known, each with what has become of it.</summary>
    private readonly SortedDictionary<StreamId, WantedStream> _wanted = [];

    /// <summary>
    /// The catalogs that have been copied into the backup. The streams that such a copy lists are the ones to back up, whatever the nodes
    /// run by now, so that the catalog and its streams agree in the file.
    /// </summary>
    private readonly Dictionary<CatalogKey, WantedStream> _copiedCatalogs = [];

    /// <summary>
    /// The sets of voters, as text such as "1,2,3", for whose quorum a copy has waited in vain. Other streams with the same voters are not
    /// tried while they seem to lack a quorum too: hundreds may share one set, and waiting for each would take hours.
    /// </summary>
    private readonly HashSet<string> _withoutQuorum = new(StringComparer.Ordinal);

    /// <summary>Creates a backup that runs on a node, and fetches from other nodes what is better copied there.</summary>
    public ClusterBackup(ActorSystem system, RaftStreams streams)
    {
        _survey = new(system, streams, ((ExtendedActorSystem)system).Provider.DefaultAddress, NodeTimeout);
        _clock = streams.Environment.Clock;
        _retryTimeout = 2 * streams.Settings.StreamDefaults.ClientTimeout;
        _localCatalogs = streams.Environment.Catalogs.Keys;
        _absent = streams.Environment.Absent;
    }

    /// <summary>What has become of a wanted stream: not copied yet, copied, deleted before its turn, or given up.</summary>
    private enum Outcome
    {
        Open,
        Copied,
        Deleted,
        Missing,
    }

    /// <summary>
    /// The name or id of the only stream to back up; null for all. A tenant's catalog, which says where it runs, is included.
    /// </summary>
    public string? Only { get; init; }

    /// <inheritdoc cref="BackupSource.OnCopying"/>
    public Action<string?>? OnCopying { get; init; }

    /// <summary>
    /// Surveys the cluster, and writes every wanted stream to a pipe, catalogs before their tenants. The end record lists the streams that
    /// are missing or were deleted meanwhile.
    /// </summary>
    /// <exception cref="BackupException">No stream could be copied.</exception>
    public async Task WriteAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        try
        {
            await FirstSurveyAsync(cancellation).ConfigureAwait(false);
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

        MissingStream[] missing = [.. StreamsWith(Outcome.Missing).Select(s => new MissingStream(s.Id, s.Name, WhyMissing(s)))];
        if (!StreamsWith(Outcome.Copied).Any() || (missing.Length > 0 && Only is not null))
        {
            if (missing is [var first, ..])
            {
                throw new BackupException($"Stream {first.Name ?? first.Id.ToString()} cannot be backed up. {first.Reason}");
            }

            throw new BackupException(Only is null ? "There is no stream to back up." : $"No node that answers runs a stream '{Only}'.");
        }

        await writer.EndAsync(new BackupGaps(missing, [.. StreamsWith(Outcome.Deleted).Select(s => s.Id)])).ConfigureAwait(false);
    }

    /// <summary>
    /// Surveys the cluster, and refuses a full backup if a stream that this node declares runs on no node that answers. That happens while
    /// all nodes start or stop, and the file would lack the stream but look complete.
    /// </summary>
    private async Task FirstSurveyAsync(CancellationToken cancellation)
    {
        string[] absent = _absent.Names;
        await _survey.RefreshAsync(cancellation).ConfigureAwait(false);
        IEnumerable<string> found = _survey.Streams.Select(s => s.Name ?? $"{s.Stream}");
        if (Only is null && absent.Union(_absent.Names).Except(found).FirstOrDefault() is { } name)
        {
            throw new BackupException($"Stream {name} cannot be backed up now: {AbsentStreams.Cause}, and no other that answers runs it.");
        }
    }

    /// <summary>The wanted streams that have this outcome so far, in the order of their ids.</summary>
    private IEnumerable<WantedStream> StreamsWith(Outcome outcome) => _wanted.Values.Where(s => s.Outcome == outcome);

    /// <summary>
    /// Adds a stream to those that belong in the backup, unless it is there already. If <see cref="Only"/> names one stream, just that
    /// stream and its catalog are added.
    /// </summary>
    private void AddIfWanted(WantedStream stream)
    {
        if (Only is null || Only == stream.Id.ToString() || $"{Only}/".StartsWith($"{stream.Name}/", StringComparison.Ordinal))
        {
            _wanted.TryAdd(stream.Id, stream);
        }
    }

    /// <summary>
    /// Adds the surveyed streams to the wanted ones, and returns the next group to copy; empty at the end. Tenants of known catalogs come
    /// last. The others go by the slashes in their names, so that an unknown catalog still precedes its tenants.
    /// </summary>
    private List<WantedStream> NextGroup()
    {
        foreach (SurveyedReplica found in _survey.Streams.Where(s => !_copiedCatalogs.Keys.Any(c => c.Owns(s.Stream, s.Name))))
        {
            CatalogKey? catalog = _localCatalogs.FirstOrDefault(c => c.Owns(found.Stream, found.Name));
            AddIfWanted(new WantedStream(found.Stream, found.Name, catalog));
        }

        return [.. StreamsWith(Outcome.Open).GroupBy(s => s.Catalog is null ? s.Name.AsSpan().Count('/') : int.MaxValue).MinBy(g => g.Key)
            ?? Enumerable.Empty<WantedStream>()];
    }

    /// <summary>
    /// Copies a group of streams, and retries those that fail, with growing pauses and a new survey each time. It returns when each is
    /// copied, found deleted, or given up as missing.
    /// </summary>
    private async Task CopyAllAsync(List<WantedStream> open, BackupWriter writer, CancellationToken cancellation)
    {
        TimeSpan? deadline = null;
        for (TimeSpan pause = FirstPause; ; pause = Backoff.Doubled(pause, LongestPause))
        {
            foreach (WantedStream stream in open)
            {
                if (await TryCopyAsync(stream, writer, cancellation).ConfigureAwait(false) is { } held)
                {
                    stream.Outcome = Outcome.Copied;
                    deadline = null;
                    await AddTenantsAsync(stream, held.Listing, cancellation).ConfigureAwait(false);
                }
            }

            open.RemoveAll(s => s.Outcome != Outcome.Open);
            await FindDeletedAsync(open, cancellation).ConfigureAwait(false);
            foreach (WantedStream stream in open.Where(s => s.Outcome == Outcome.Open))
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

    /// <summary>
    /// After a catalog has been copied, makes the streams that this copy lists (its tenants) the ones to back up, in place of those that
    /// the nodes reported. If it names new nodes, the survey is repeated. Does nothing if <c>listing</c> is null, as for an ordinary
    /// stream.
    /// </summary>
    private async Task AddTenantsAsync(WantedStream catalog, CatalogListing? listing, CancellationToken cancellation)
    {
        if (listing is null)
        {
            return;
        }

        _copiedCatalogs[listing.Key] = catalog;
        foreach (WantedStream surveyed in StreamsWith(Outcome.Open).Where(s => listing.Key.Owns(s.Id, s.Name)).ToArray())
        {
            _wanted.Remove(surveyed.Id);
        }

        foreach ((StreamId id, string name) in listing.Streams)
        {
            AddIfWanted(new WantedStream(id, name, listing.Key));
        }

        if (_survey.Learn(listing.Nodes))
        {
            await _survey.RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reads the current state of the catalogs whose tenants could not be copied, and marks those no longer listed as deleted.
    /// </summary>
    private async Task FindDeletedAsync(List<WantedStream> open, CancellationToken cancellation)
    {
        foreach ((CatalogKey key, WantedStream catalog) in _copiedCatalogs.Where(c => open.Exists(s => s.Catalog == c.Key)))
        {
            if (await TryCopyAsync(catalog, null, cancellation).ConfigureAwait(false) is { Listing: { } now })
            {
                open.FindAll(s => s.Catalog == key && !now.Streams.ContainsKey(s.Id)).ForEach(s => s.Outcome = Outcome.Deleted);
            }
        }
    }

    /// <summary>
    /// Copies a stream from the first replica that works, trying each once, the most promising first; null if none works. Without a writer,
    /// the stream is only read.
    /// </summary>
    private async Task<HeldStream?> TryCopyAsync(WantedStream stream, BackupWriter? writer, CancellationToken cancellation)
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

    /// <summary>
    /// Fetches a stream from one replica, and passes its records on to the writer, if there is one. If that fails midway, the records
    /// written so far are discarded.
    /// </summary>
    private async Task<HeldStream> CopyAsync(
        WantedStream stream, SurveyedReplica replica, BackupWriter? writer, CancellationToken cancellation)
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
                if (reader.Entries is { } batch)
                {
                    return writer!.WriteEntriesAsync(batch);
                }

                if (!reader.SnapshotData.IsEmpty)
                {
                    return writer!.WriteSnapshotAsync(reader.SnapshotData);
                }

                return writer!.BeginStreamAsync(reader.Streams[0] with { Catalog = stream.Catalog ?? reader.Streams[0].Catalog });
            }
        }
    }

    /// <summary>Explains why a stream could not be copied: its last failure, or that it has no quorum, or that no node runs it.</summary>
    private string WhyMissing(WantedStream stream) => stream.Failure ?? (_survey.ReplicasOf(stream.Id) is [_, ..] replicas
        ? $"It has no quorum. Its members that answer: {string.Join(", ", replicas.Select(r => r.Node).Order())}."
        : "No node that answers runs it.");

    /// <summary>A stream that belongs in the backup, and what has become of it.</summary>
    private sealed class WantedStream(StreamId id, string? name, CatalogKey? catalog)
    {
        public StreamId Id => id;

        public string? Name => name;

        /// <summary>The catalog whose tenant the stream is; null if it is none, or that is not known.</summary>
        public CatalogKey? Catalog => catalog;

        /// <summary>What has become of the stream. It is open until the stream is copied, found deleted, or given up.</summary>
        public Outcome Outcome { get; set; }

        /// <summary>The error of the most promising replica in the last attempt to copy the stream; null if none has failed.</summary>
        public string? Failure { get; set; }
    }
}
