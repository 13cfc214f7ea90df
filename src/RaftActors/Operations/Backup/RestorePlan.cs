using System.Collections.Immutable;
using RaftActors.Configuration;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// What a set of backup files amounts to: the newest copy of each stream, catalogs that list exactly the streams that are there, and
/// what is missing. The order of the files changes only the order of <see cref="Streams"/>.
/// </summary>
internal sealed class RestorePlan
{
    /// <summary>The copy that is restored of each stream, where the files have several.</summary>
    private readonly Dictionary<StreamId, HeldStream> _chosen = [];

    /// <summary>
    /// The streams that a backup file reports as missing, or that a catalog lists without a copy. Another file may still hold one, so
    /// <see cref="Missing"/> is this collection without the streams that were found.
    /// </summary>
    private readonly SortedDictionary<StreamId, MissingStream> _missing = [];

    /// <summary>The catalogs to restore, each with its listing corrected to the tenants that the files hold.</summary>
    private readonly List<HeldStream> _catalogs = [];

    /// <summary>Chooses the newest copy of each stream, matches the tenants with their catalogs, and determines what is missing.</summary>
    /// <param name="files">The streams and gaps of each file.</param>
    public RestorePlan(IReadOnlyList<(List<HeldStream> Streams, BackupGaps Gaps)> files)
    {
        List<HeldStream> rest = [.. files.SelectMany(f => f.Streams)];
        StreamId[] order = [.. rest.Select(s => s.Backup.Id).Distinct()];
        foreach (MissingStream gap in files.SelectMany(f => f.Gaps.Missing))
        {
            _missing.TryAdd(gap.Id, gap);
        }

        foreach (HeldStream catalog in NewestOfEach(rest.Where(s => s.Listing is not null)))
        {
            AddCatalog(catalog, rest, [.. files.Where(f => f.Streams.Contains(catalog)).SelectMany(f => f.Gaps.Deleted)]);
            _chosen.Add(catalog.Backup.Id, catalog);
        }

        CatalogKey[] lost =
        [
            .. rest.Select(s => s.Backup.Catalog ?? CatalogBackups.GuessCatalog(s.Backup.Id, s.Backup.Label)).OfType<CatalogKey>()
                .Where(key => !_chosen.ContainsKey(RaftSettings.IdOf(key.Name))).OrderBy(key => key.First).DistinctBy(key => key.Name),
        ];
        foreach (CatalogKey key in lost)
        {
            AddLostCatalog(key, RaftSettings.IdOf(key.Name), rest);
        }

        foreach (HeldStream stream in NewestOfEach(rest))
        {
            _chosen.TryAdd(stream.Backup.Id, stream);
        }

        Streams = [.. order.Where(_chosen.ContainsKey).Select(id => _chosen[id].Backup)];
        Missing = [.. _missing.Values.Where(m => !_chosen.TryGetValue(m.Id, out HeldStream? held) || held.Backup.Name != m.Name)];
    }

    /// <summary>The copy of each stream that is restored, in the order in which the streams first appear in the files.</summary>
    public IReadOnlyList<StreamBackup> Streams { get; }

    /// <summary>The streams that belong to the backup, but that no file holds, each with the reason.</summary>
    public IReadOnlyList<MissingStream> Missing { get; }

    /// <summary>
    /// The catalogs to restore. Each lists only streams of <see cref="Streams"/>. A catalog that is missing is rebuilt from its tenants.
    /// </summary>
    public IReadOnlyList<HeldStream> Catalogs => _catalogs;

    /// <summary>The backups that the plan was made from, which the restore reads again for the data.</summary>
    public IReadOnlyList<BackupInput> Inputs { get; private init; } = [];

    /// <summary>Reads and verifies each backup to its end, and makes the plan from the streams and gaps that they have.</summary>
    /// <exception cref="BackupException">One cannot be read, is no backup, or is truncated or damaged.</exception>
    public static async Task<RestorePlan> VerifyAsync(BackupInput[] inputs, IProgress<BackupProgress>? progress, CancellationToken token)
    {
        List<(List<HeldStream>, BackupGaps)> files = [];
        foreach (BackupInput input in inputs)
        {
            await input(progress, ScanAsync).ConfigureAwait(false);
        }

        return new RestorePlan(files) { Inputs = inputs };

        async Task<BackupReader> ScanAsync(BackupReader reader)
        {
            List<HeldStream> streams = await StreamScan.ReadAllAsync(reader, null, token).ConfigureAwait(false);
            files.Add((streams, reader.Gaps));
            return reader;
        }
    }

    /// <summary>An exception that names the missing streams, for the caller to throw or show; null if none is missing.</summary>
    public BackupException? WhyIncomplete() =>
        Missing.Count == 0 ? null : BackupException.Incomplete(Missing, Streams, "The other streams are intact.");

    /// <summary>
    /// Chooses the newest copy of each stream among those in the backup files. Normally the last term and index decide. A restore gives a
    /// stream a new identity and another log, so between copies with different identities the dates of the backups decide.
    /// </summary>
    private static HeldStream[] NewestOfEach(IEnumerable<HeldStream> copies) =>
    [
        .. copies.GroupBy(s => s.Backup.Id).OrderBy(stream => stream.Key).Select(stream => stream
            .GroupBy(s => s.Backup.Identity.Value).MaxBy(history => (history.Max(s => s.Backup.TakenAt), history.Key))!
            .MaxBy(s => (s.Last.Term.Value, s.Last.Index.Value, s.Backup.TakenAt, s.Backup.BackupId))!),
    ];

    /// <summary>
    /// Adds a catalog and the streams that it has created (its tenants) to the plan, and removes their copies from <paramref name="rest"/>,
    /// the copies not handled yet. The catalog's listing loses the tenants that are deleted or missing, and gains those that were created
    /// after it was copied.
    /// </summary>
    private void AddCatalog(HeldStream catalog, List<HeldStream> rest, HashSet<StreamId> deleted)
    {
        CatalogListing listing = catalog.Listing!;
        bool IsOwn(HeldStream s) => listing.Key.Owns(s.Backup.Id, s.Backup.Name);
        bool IsListed(StreamId id, string? name) => listing.Streams.GetValueOrDefault(id) == name && !deleted.Contains(id);

        // A stream that is not listed was deleted, unless it was created after the catalog was copied.
        Dictionary<StreamId, HeldStream> held =
            NewestOfEach(rest.Where(s => IsOwn(s) && (s.Backup.Id.Value >= listing.NextId || IsListed(s.Backup.Id, s.Backup.Name))))
                .ToDictionary(s => s.Backup.Id);
        rest.RemoveAll(s => IsOwn(s) || s.Backup.Id == catalog.Backup.Id);
        foreach (MissingStream gone in _missing.Values
            .Where(m => listing.Key.Owns(m.Id, m.Name) && m.Id.Value < listing.NextId && !IsListed(m.Id, m.Name)).ToArray())
        {
            _missing.Remove(gone.Id);
        }

        // Of two streams with one name, the later was created after the earlier was deleted.
        ImmutableSortedDictionary<StreamId, string>.Builder streams = ImmutableSortedDictionary.CreateBuilder<StreamId, string>();
        foreach (IGrouping<string, StreamId> named in listing.Streams.Where(s => !deleted.Contains(s.Key))
            .Concat(held.Select(s => KeyValuePair.Create(s.Key, s.Value.Backup.Label)))
            .GroupBy(s => s.Value, s => s.Key, StringComparer.Ordinal))
        {
            StreamId id = named.Max();
            foreach (StreamId replaced in named.Where(other => other != id))
            {
                _missing.Remove(replaced);
            }

            if (held.TryGetValue(id, out HeldStream? stream))
            {
                streams.Add(id, named.Key);
                _chosen[id] = stream;
            }
            else
            {
                _missing.TryAdd(id, new MissingStream(id, named.Key, $"catalog {listing.Key.Name} lists it, but no file holds it"));
            }
        }

        uint next = held.Keys.Select(id => id.Value + 1).Append(listing.NextId).Max();
        _catalogs.Add(catalog with { Listing = listing with { Streams = streams.ToImmutable(), NextId = next } });
    }

    /// <summary>
    /// Rebuilds a catalog that no file holds from its tenants, and reports it as missing. Without a catalog, their data would stay on disk
    /// unused until a new stream with the same id inherited it.
    /// </summary>
    private void AddLostCatalog(CatalogKey key, StreamId id, List<HeldStream> rest)
    {
        StreamBackup[] streams = [.. rest.Select(s => s.Backup).Where(s => key.Owns(s.Id, s.Name))];
        if (streams.Length == 0)
        {
            return;
        }

        string names = BackupException.Names([.. streams.Select(s => s.Label).Distinct(StringComparer.Ordinal)]);
        _missing[id] = new MissingStream(id, key.Name, $"it is the catalog of {names}, and any other streams that it has are unknown");
        StreamBackup backup = new() { Id = id, Name = key.Name, Term = streams.Max(s => s.Term), TakenAt = streams.Max(s => s.TakenAt) };
        CatalogListing empty = new(key, key.First, 0, ImmutableSortedDictionary<StreamId, string>.Empty, []);
        AddCatalog(new HeldStream(backup, new EntryId(backup.Term, LogIndex.Zero.Next)) { Listing = empty }, rest, []);
    }
}
