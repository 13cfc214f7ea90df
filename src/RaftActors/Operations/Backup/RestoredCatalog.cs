using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// A catalog as the new cluster gets it: one snapshot that places its streams on the new nodes. No log entry remains that names an old
/// node. It is written like any other stream, from a backup in memory.
/// </summary>
internal sealed class RestoredCatalog
{
    /// <summary>
    /// The bytes of the catalog's new snapshot: the runtime's own data, such as client sessions, followed by the catalog's state, which
    /// places its streams on the new nodes.
    /// </summary>
    private readonly byte[] _snapshot;

    /// <summary>Places the catalog's tenants on the new nodes, and builds the snapshot and the stream record with that placement.</summary>
    /// <param name="catalog">One of <see cref="RestorePlan.Catalogs"/>.</param>
    /// <param name="nodes">The members of the catalog's own stream.</param>
    /// <param name="streams">The copies of its streams, in the order of their ids.</param>
    public RestoredCatalog(HeldStream catalog, ImmutableArray<Member> nodes, IEnumerable<StreamBackup> streams)
    {
        (byte[] state, Members) = CatalogBackups.Place(catalog.Listing! with { Nodes = nodes }, catalog.Last.Index);
        using MemoryStream snapshot = new();
        snapshot.Write(catalog.SnapshotPrefix.Span);
        if (snapshot.Length == 0)
        {
            SnapshotContent.WritePrefix(snapshot, new SessionTable());
        }

        snapshot.Write(state);
        _snapshot = snapshot.ToArray();

        // Nodes that were given different files have different catalogs. With different identities they refuse each other.
        string sources = string.Join(' ', streams.Prepend(catalog.Backup).Select(s => $"{s.Id}:{s.BackupId:N}"));
        Backup = catalog.Backup with
        {
            BackupId = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(sources)).AsSpan(0, 16)),
            LastIndex = catalog.Last.Index,
            SnapshotIndex = catalog.Last.Index,
            SnapshotTerm = catalog.Last.Term,
            SnapshotBytes = _snapshot.Length,
            Bytes = _snapshot.Length,
        };
    }

    /// <summary>
    /// The stream record that describes the rebuilt catalog. Its backup id is a hash of those of the catalog and its streams, so that nodes
    /// which were given different files get different identities, and refuse each other.
    /// </summary>
    public StreamBackup Backup { get; }

    /// <summary>The voters on which each of the catalog's tenants is placed in the new cluster.</summary>
    public Dictionary<StreamId, ImmutableArray<Member>> Members { get; }

    /// <summary>Writes a backup that holds only the rebuilt catalog, so that it is restored like any other stream.</summary>
    public async Task WriteAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        await writer.BeginStreamAsync(Backup).ConfigureAwait(false);
        await writer.WriteSnapshotAsync(_snapshot).ConfigureAwait(false);
        await writer.EndAsync().ConfigureAwait(false);
    }
}
