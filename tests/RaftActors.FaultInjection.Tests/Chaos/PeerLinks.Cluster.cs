using System.Globalization;

namespace RaftActors.FaultInjection.Tests.Chaos;

// The other part is shared with tests that have no TestCluster.
internal sealed partial class PeerLinks
{
    /// <summary>
    /// Gives the nodes ports of their own behind those of the cluster file. Before their first start; each needs a configuration file of
    /// its own.
    /// </summary>
    public static PeerLinks Prepare(TestCluster cluster)
    {
        PeerLinks links = new(
            cluster.Nodes.NodeIds.ToDictionary(node => node, node => (cluster.PeerPortOf(node), cluster.PortOf(node, "own"))));
        foreach ((int node, (int open, int own)) in links._ports)
        {
            File.AppendAllText(Path.Combine(cluster.Folder, $"node{node}.conf"), string.Create(CultureInfo.InvariantCulture, $$"""

                akka.remote.enabled-transports = ["raft-actors.transport.tcp"]
                raft-actors.transport.tcp {
                  transport-class = "RaftActors.Transport.TcpTransport, RaftActors.Transport"
                  hostname = "127.0.0.1"
                  port = {{own}}
                  public-port = {{open}}
                }
                """));
        }

        return links;
    }
}
