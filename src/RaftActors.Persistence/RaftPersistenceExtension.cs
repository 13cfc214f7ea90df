using Akka.Actor;

namespace RaftActors.Persistence;

/// <summary>
/// Adds the plugins' defaults, and starts this node's member of the journal if it is a voter:
/// <c>akka.extensions = ["RaftActors.Persistence.RaftPersistenceExtension, RaftActors.Persistence"]</c>.
/// </summary>
public sealed class RaftPersistenceExtension : ExtensionIdProvider<RaftPersistence>
{
    /// <inheritdoc/>
    public override RaftPersistence CreateExtension(ExtendedActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return new RaftPersistence(system);
    }
}
