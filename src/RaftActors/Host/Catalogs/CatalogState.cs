using System.Collections.Immutable;
using RaftActors.Configuration;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>The replicated state of a catalog. Immutable, so any thread may read it.</summary>
internal sealed record CatalogState
{
    public const int DefaultReplicas = 3;

    /// <summary>The log index of the last command.</summary>
    public long Index { get; init; }

    /// <summary>The start of the range of ids; 0 before the first survey.</summary>
    public uint FirstId { get; init; }

    public uint NextId { get; init; }

    public int Replicas { get; init; }

    /// <summary>Its <see cref="FencingTokens"/> stay below 2^53 for good.</summary>
    public bool HasSmallTokens { get; init; }

    public ImmutableSortedDictionary<uint, CatalogNode> Nodes { get; init; } = ImmutableSortedDictionary<uint, CatalogNode>.Empty;

    public ImmutableSortedDictionary<uint, Placement> Streams { get; init; } = ImmutableSortedDictionary<uint, Placement>.Empty;

    public ImmutableDictionary<string, uint> Ids { get; init; } = ImmutableDictionary.Create<string, uint>(StringComparer.Ordinal);

    // Never the lowest range, where applications number their streams, the one with the catalog's own id, or the one that ends at 2^32.
    public static uint DefaultFirstId(string catalog) => ((((RaftSettings.IdOf(catalog).Value >> 24) + 1) % 254) + 1) << 24;

    public Placement? Find(string name) => Ids.TryGetValue(name, out uint id) ? Streams[id] : null;

    public Placement? Find(uint id) => Streams.TryGetValue(id, out Placement? stream) ? stream : null;

    /// <summary>The replicas that a node holds, and those that it can still be expected to delete.</summary>
    public int RemainingOn(uint node) =>
        Streams.Values.Count(s => s.IsHeldBy(node)) + (Nodes.TryGetValue(node, out CatalogNode? n) && n.IsUp ? n.Obsolete.Count : 0);

    public CatalogState With(CatalogNode node) => this with { Nodes = Nodes.SetItem(node.Id, node) };

    /// <summary>Adds, changes or removes a stream. Nodes that no longer hold it are told to delete their data.</summary>
    public CatalogState Replace(Placement? before, Placement? after)
    {
        Placement stream = after ?? before!;
        CatalogState state = after is null
            ? this with { Streams = Streams.Remove(stream.Id), Ids = Ids.Remove(stream.Name) }
            : this with { Streams = Streams.SetItem(stream.Id, stream), Ids = Ids.SetItem(stream.Name, stream.Id) };
        foreach (CatalogNode node in (before?.Holders ?? []).Union(stream.Holders).Select(id => Nodes[id]))
        {
            state = state.With(node with
            {
                Load = node.Load + Count(after, node.Id) - Count(before, node.Id),
                Obsolete = after?.IsHeldBy(node.Id) == true ? node.Obsolete : node.Obsolete.Add(stream.Id),
            });
        }

        return state;

        static int Count(Placement? placement, uint node) => placement?.Nodes.Contains(node) == true ? 1 : 0;
    }
}
