using System.Globalization;
using System.Text.Json;
using Akka.Configuration;
using Akka.Hosting;
using RaftActors.Hosting;

namespace RaftActors.Clustering;

/// <summary>The remoting of a member of the cluster that is no voter, and has no data.</summary>
internal static class NodeWithoutVote
{
    /// <exception cref="RaftConfigurationException">An option is missing or invalid.</exception>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder builder, RaftNodeOptions node, string address)
    {
        int colon = address.LastIndexOf(':');
        (string host, int port) = (address[..colon], int.Parse(address[(colon + 1)..], CultureInfo.InvariantCulture));
        Config remoting = ConfigurationFactory.ParseString($$"""
            akka.remote {
              retry-gate-closed-for = 200 ms
              transport-failure-detector.heartbeat-interval = 1 s
              dot-netty.tcp { hostname = {{JsonSerializer.Serialize(node.ListenOn ?? host)}}, port = {{port}} }
              dot-netty.tcp.public-hostname = {{JsonSerializer.Serialize(host)}}
            }
            """);
        return builder.AddHocon(
            NodeConfiguration.Overrides(node).WithFallback(remoting).WithFallback(Transport.RaftTransport.Config).WithFallback(Configuration.RaftSettings.Serializers()),
            HoconAddMode.Append);
    }
}
