using System.Collections.Immutable;
using RaftActors.Internal.NodeServices;

namespace RaftActors.Internal.Backup;

/// <summary>All that backups need from the catalogs of RaftActors.Hosting, which alone can read and write their state.</summary>
internal interface ICatalogFormat
{
    /// <summary>Null in a program without RaftActors.Hosting.</summary>
    /// <remarks>
    /// Found by name, because <see cref="RaftBackup.VerifyAsync"/> has no actor system and may run before any code of that assembly.
    /// With a registration, whether it notices a missing stream would depend on what the program has called earlier.
    /// </remarks>
    static ICatalogFormat? Installed { get; } = Type.GetType("RaftActors.Hosting.Catalog.CatalogBackups, RaftActors.Hosting") is { } type
        ? (ICatalogFormat?)Activator.CreateInstance(type)
        : null;

    /// <summary>The id of a catalog's own stream.</summary>
    StreamId StreamOf(string catalog);

    /// <summary>The catalog that a stream belongs to, judging by its id and name. Release 0.3.0 did not record it.</summary>
    CatalogKey? GuessCatalog(StreamId id, string name);

    bool IsCommand(ReadOnlySpan<byte> entry);

    /// <param name="start">At least the first 64 bytes that a state machine has saved, or all of them.</param>
    bool IsState(ReadOnlySpan<byte> start);

    /// <summary>Replays a stream. Null if it is no catalog, or one that knows no nodes yet.</summary>
    /// <exception cref="BackupException">It is a catalog that this release cannot read.</exception>
    Task<CatalogListing?> ReadAsync(string name, Stream? state, IEnumerable<byte[]> commands);

    /// <summary>Places the listed streams on the listed nodes. The result depends on nothing but the arguments.</summary>
    /// <returns>The catalog's state at <paramref name="index"/>, and the members of each stream.</returns>
    (byte[] State, Dictionary<StreamId, ImmutableArray<Member>> Members) Place(CatalogListing listing, LogIndex index);
}
