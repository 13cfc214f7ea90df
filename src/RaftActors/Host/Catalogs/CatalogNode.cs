using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>What a catalog records about a node. The record stays when the node is removed, because it may return with its disk.</summary>
internal sealed record CatalogNode(uint Id, string Address)
{
    /// <summary>It is a member of the catalog's own stream.</summary>
    public bool IsMember { get; init; }

    /// <summary>The catalog's leader cannot reach it.</summary>
    public bool IsAway { get; init; }

    public bool IsDraining { get; init; }

    /// <summary>The incarnation ID of its member of the catalog's stream, which changes with its disk; 0 until it has registered.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>It may have held streams with lower ids on a disk that it has lost, so it must never found those.</summary>
    public uint FoundsFrom { get; init; }

    /// <summary>Streams whose data it has to delete. None of them is placed here again before it has done so.</summary>
    public ImmutableSortedSet<uint> Obsolete { get; init; } = [];

    /// <summary>The number of streams that are placed on it.</summary>
    public int Load { get; init; }

    [JsonIgnore]
    public bool MayHold => IsMember && !IsDraining;

    [JsonIgnore]
    public bool IsUp => IsMember && !IsAway && Incarnation != 0;
}
