using RaftActors.Features.Versions;

namespace RaftActors.Internal.NodeServices;

/// <summary>What a node knows about a catalog's state machine, even if it holds no replica. The functions are thread-safe.</summary>
/// <param name="Build">This node's build of the tenants' state machine.</param>
/// <param name="WhyNotReady">Null once this node has started its replicas.</param>
/// <param name="IsDrained">True for a node that holds no replica and will get none.</param>
internal sealed record CatalogBuild(Build Build, Func<string?> WhyNotReady, Func<NodeId, bool> IsDrained);
