using System.Collections.Immutable;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>What a catalog says, without the placement of its streams.</summary>
/// <param name="Key">The catalog.</param>
/// <param name="NextId">Lower ids of its range have been assigned, so a stream with such an id is listed or deleted.</param>
/// <param name="Replicas">Nodes for each stream; 0 if it is not known.</param>
/// <param name="Streams">The full name of each stream.</param>
/// <param name="Nodes">Its members.</param>
internal sealed record CatalogListing(
    CatalogKey Key, uint NextId, int Replicas, ImmutableSortedDictionary<StreamId, string> Streams, ImmutableArray<Member> Nodes)
{
    /// <summary>True if neither the backed-up catalog nor the history after it can have issued a large fencing token.</summary>
    public bool HasSmallTokens { get; init; }
}
