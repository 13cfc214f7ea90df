using System.Collections.Immutable;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// The contents of a catalog at one entry: the streams that it has created (its tenants) and its nodes, but not which nodes run which
/// stream. Backups and restores learn from it which streams must be present.
/// </summary>
/// <param name="Key">The catalog.</param>
/// <param name="NextId">Lower ids of its range have been assigned, so a stream with such an id is listed or deleted.</param>
/// <param name="Replicas">Nodes for each stream; 0 if it is not known.</param>
/// <param name="Streams">The full name of each stream.</param>
/// <param name="Nodes">Its members.</param>
internal sealed record CatalogListing(
    CatalogKey Key, uint NextId, int Replicas, ImmutableSortedDictionary<StreamId, string> Streams, ImmutableArray<Member> Nodes)
{
    /// <summary>
    /// True if the fencing tokens of the catalog's streams are guaranteed to stay below 2^53, so that no larger one can have been issued,
    /// before or after the backup. The restored catalog keeps this flag.
    /// </summary>
    public bool HasSmallTokens { get; init; }
}
