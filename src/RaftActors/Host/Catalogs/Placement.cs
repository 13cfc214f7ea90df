using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>What a catalog records about a stream.</summary>
/// <param name="Id">Never reused.</param>
/// <param name="Name">Unique among the streams that exist.</param>
/// <param name="Nodes">The voters that it shall have. In version 0 these are its founders, and the first one campaigns at once.</param>
internal sealed record Placement(uint Id, string Name, ImmutableArray<uint> Nodes)
{
    /// <summary>Nodes that may still be members. They keep running their replicas, which the quorum may need.</summary>
    public ImmutableArray<uint> Leaving { get; init; } = [];

    /// <summary>Counts the changes of <see cref="Nodes"/>, so that a late report about an earlier placement is ignored.</summary>
    public int Version { get; init; }

    /// <summary>A leader has confirmed that the membership is <see cref="Nodes"/>.</summary>
    public bool IsSettled { get; init; }

    [JsonIgnore]
    public bool IsFounded => IsSettled || Version > 0;

    [JsonIgnore]
    public IEnumerable<uint> Holders => Nodes.Concat(Leaving);

    public bool IsHeldBy(uint node) => Nodes.Contains(node) || Leaving.Contains(node);
}
