using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Catalog;

/// <summary>A service for each <c>AddRaftCatalog</c>, so that a node which start-up code has started knows what is yet to come.</summary>
internal sealed record DeclaredCatalog(CatalogKey Key);
