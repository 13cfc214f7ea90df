using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>An entry of a catalog's log, stored as JSON. Each may be repeated. Settings travel in them, as nodes may differ.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "do")]
[JsonDerivedType(typeof(Survey), "survey")]
[JsonDerivedType(typeof(Register), "register")]
[JsonDerivedType(typeof(Create), "create")]
[JsonDerivedType(typeof(Delete), "delete")]
[JsonDerivedType(typeof(Drain), "drain")]
[JsonDerivedType(typeof(Move), "move")]
[JsonDerivedType(typeof(Settle), "settle")]
[JsonDerivedType(typeof(Evict), "evict")]
[JsonDerivedType(typeof(Release), "release")]
[JsonDerivedType(typeof(UseSmallTokens), "use_small_tokens")]
internal abstract record CatalogCommand
{
    /// <summary>From the catalog's leader: its settings, and the members of the catalog's stream.</summary>
    internal sealed record Survey(uint FirstId, int Replicas, ImmutableArray<SurveyedNode> Nodes) : CatalogCommand;

    internal sealed record SurveyedNode(uint Id, string Address, bool IsAway);

    /// <summary>From a node, before it starts its first replica on a disk.</summary>
    internal sealed record Register(uint Node, ulong Incarnation) : CatalogCommand;

    /// <summary>Without nodes, the catalog chooses them.</summary>
    internal sealed record Create(string Name, int MaxStreams, ImmutableArray<uint> Nodes) : CatalogCommand;

    /// <summary>By id, so that a repetition cannot hit a new stream of the same name.</summary>
    internal sealed record Delete(uint Stream) : CatalogCommand;

    internal sealed record Drain(uint Node) : CatalogCommand;

    /// <summary>From the catalog's leader: other nodes for a stream whose placement has this version.</summary>
    internal sealed record Move(uint Stream, int Version, ImmutableArray<uint> Nodes) : CatalogCommand;

    /// <summary>From a stream's leader: its committed membership is this version of the placement.</summary>
    internal sealed record Settle(uint Stream, int Version) : CatalogCommand;

    /// <summary>From a node whose replica has lost its journal, and must be removed before it can be added again.</summary>
    internal sealed record Evict(uint Stream, int Version, uint Node) : CatalogCommand;

    /// <summary>From a node that has deleted its data of a stream.</summary>
    internal sealed record Release(uint Stream, uint Node) : CatalogCommand;

    /// <summary>From the catalog's leader, before the first survey; see <see cref="FencingTokens"/>.</summary>
    internal sealed record UseSmallTokens : CatalogCommand;
}
