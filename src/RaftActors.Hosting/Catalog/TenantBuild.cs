using RaftActors.Features.Versions;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.TypedMachines;

namespace RaftActors.Hosting.Catalog;

/// <summary>Tells the runtime which build a catalog's streams have on this node, even if it holds none of them.</summary>
internal static class TenantBuild
{
    /// <summary>Has to be called before the catalog's stream starts. Shuts the sample down.</summary>
    public static void Register(CatalogLink catalog, IStateMachine sample, Func<string?> whyNotReady)
    {
        Build build = sample is ITypedMachine typed
            ? new Build(sample.StateMachineVersion, LogRules.CurrentFormat, typed.Schema)
            : new Build(sample.StateMachineVersion, 0, []);
        sample.OnShutdown();
        catalog.Streams.Environment.Builds.AddCatalog(catalog.Name, new CatalogBuild(build, whyNotReady, IsDrained));

        bool IsDrained(NodeId node) =>
            catalog.View.State is var state && state.Nodes.GetValueOrDefault(node.Value) is { IsDraining: true }
            && state.RemainingOn(node.Value) == 0;
    }
}
