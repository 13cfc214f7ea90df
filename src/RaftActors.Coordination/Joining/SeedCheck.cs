using Akka.Actor;

namespace RaftActors.Coordination.Joining;

/// <summary>Refuses seed nodes that Akka.Cluster would try forever, and in vain.</summary>
internal static class SeedCheck
{
    /// <param name="seeds">The application's seeds.</param>
    /// <param name="own">This node.</param>
    /// <param name="nodes">Other nodes, as they announce themselves.</param>
    /// <exception cref="RaftConfigurationException">A seed cannot work.</exception>
    public static void Check(IEnumerable<Address> seeds, Address own, IEnumerable<Address> nodes)
    {
        Address[] known = [own, .. nodes];
        foreach (Address seed in seeds)
        {
            string? host = Array.Find(known, node => node.Port == seed.Port && IsSameHost(node.Host, seed.Host))?.Host ?? seed.Host;
            Address right = own.WithHost(host).WithPort(seed.Port);
            string? mistake = seed.Protocol != own.Protocol ? $"must be {right}, with this node's protocol, which depends on TLS"
                : seed.System != own.System ? $"must be {right}, with the name of this actor system"
                : seed.Port is null or 0 ? "must have a host and a port"
                : seed != right ? $"must be {right}, because a node answers only to the host name that it announces"
                : null;
            if (mistake is not null)
            {
                throw new RaftConfigurationException("akka.cluster.seed-nodes", $"{seed}", $"{mistake}. WithRaftCluster needs no seeds");
            }
        }
    }

    private static bool IsSameHost(string? a, string? b) =>
        string.Equals(a, b, StringComparison.OrdinalIgnoreCase) || (IsLocalhost(a) && IsLocalhost(b));

    private static bool IsLocalhost(string? host) => host is "localhost" or "127.0.0.1" or "[::1]";
}
