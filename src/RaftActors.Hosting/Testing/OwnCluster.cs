using Akka.Actor;

namespace RaftActors.Hosting.Testing;

/// <summary>
/// Makes a test node the only member of its Akka.Cluster. A seed node could not: its address has the name of the actor system, which the
/// builder does not tell, and which Akka.Hosting.TestKit chooses.
/// </summary>
internal sealed class OwnCluster : IExtension
{
    public sealed class Provider : ExtensionIdProvider<OwnCluster>
    {
        public override OwnCluster CreateExtension(ExtendedActorSystem system)
        {
            // By name, because this package does not depend on Akka.Cluster.
            if (system.Settings.HasCluster)
            {
                Type cluster = Type.GetType("Akka.Cluster.Cluster, Akka.Cluster", throwOnError: true)!;
                object own = cluster.GetMethod("Get", [typeof(ActorSystem)])!.Invoke(null, [system])!;
                cluster.GetMethod("Join", [typeof(Address)])!.Invoke(own, [system.Provider.DefaultAddress]);
            }

            return new OwnCluster();
        }
    }
}
