using System.Collections.Concurrent;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>
/// Three networks with documentation addresses (RFC 5737), as bridges in one outer namespace, and a gateway between them. No host has
/// a default route. The gateway drops what it does not allow, so connections in a wrong direction hang, as they do in practice.
/// <code>
/// office 198.51.100.x --- NAT ------------+
///                                      gateway --- servers 192.0.2.x
/// outside 203.0.113.x --- forwarded port -+
/// </code>
/// </summary>
internal sealed class Datacenter : IDisposable
{
    public const string Servers = "192.0.2";
    public const string Office = "198.51.100";
    public const string Outside = "203.0.113";
    public const int Port = 4251;

    /// <summary>Leads from outside to the first server.</summary>
    public const string ForwardedPort = $"{Outside}.254:14251";

    private static readonly string[] Networks = [Servers, Office, Outside];

    private readonly ConcurrentBag<NetworkNamespace> _all = [];
    private NetworkNamespace _outer = null!;
    private NetworkNamespace _gateway = null!;
    private int _links;

    public async Task BuildAsync()
    {
        _all.Add(_outer = await NetworkNamespace.CreateOuterAsync());
        _all.Add(_gateway = await _outer.CreateInnerAsync());
        foreach ((int index, string network) in Networks.Index())
        {
            await _outer.RunAsync($"ip link add name net{index} up type bridge");
            await PlugAsync(_gateway, network, 254);
        }

        await _gateway.RunAsync($$"""
            echo 1 > /proc/sys/net/ipv4/ip_forward
            nft -f - <<END
            table ip gateway {
              chain ports {
                type nat hook prerouting priority -100
                ip daddr {{Outside}}.254 tcp dport 14251 dnat to {{Servers}}.1:{{Port}}
              }
              chain sources {
                type nat hook postrouting priority 100
                masquerade
              }
              chain firewall {
                type filter hook forward priority 0; policy drop
                ct state established accept
                ct status dnat accept
                ip saddr {{Office}}.0/24 ip daddr {{Servers}}.0/24 accept
              }
            }
            END
            """);
    }

    public async Task<NetworkNamespace> AddHostAsync(string network, int number)
    {
        NetworkNamespace host = await _outer.CreateInnerAsync();
        _all.Add(host);
        await PlugAsync(host, network, number);
        await host.RunAsync(string.Join('\n', Networks.Where(n => n != network).Select(n => $"ip route add {n}.0/24 via {network}.254")));
        return host;
    }

    public void Dispose()
    {
        foreach (NetworkNamespace one in _all)
        {
            one.Dispose();
        }
    }

    private async Task PlugAsync(NetworkNamespace host, string network, int number)
    {
        (int index, int link) = (Array.IndexOf(Networks, network), Interlocked.Increment(ref _links));
        await _outer.RunAsync($"ip link add name link{link} master net{index} up type veth peer name eth{index} netns {host.Id}");
        await host.RunAsync($"ip address add {network}.{number}/24 dev eth{index}\nip link set eth{index} up");
    }
}
