using System.Globalization;
using KvServer.Resp;
using ShardedKv.Placement;
using ShardedKv.Shards;

namespace ShardedKv.Clients;

/// <summary>What clients of a Redis cluster ask to find their way.</summary>
internal sealed class ClusterCommands(PlacementView view, ShardStreams shards, uint me)
{
    public void Answer(string[] words, RespOutput output)
    {
        PlacementMap map = view.Map;
        switch (words[0].ToUpperInvariant(), words.ElementAtOrDefault(1)?.ToUpperInvariant())
        {
            case ("CLUSTER", "SLOTS"):
                Slots(map, output);
                break;
            case ("CLUSTER", "SHARDS"):
                Shards(map, output);
                break;
            case ("CLUSTER", "NODES"):
                output.Bulk(string.Concat(map.Servers.Select(s => Line(map, s))));
                break;
            case ("CLUSTER", "INFO"):
                bool isServed = Ranges(map).Sum(r => r.Last - r.First + 1) == PlacementMap.SlotCount;
                output.Bulk(
                    $"cluster_enabled:1\r\ncluster_state:{(isServed ? "ok" : "fail")}\r\n"
                    + $"cluster_slots_assigned:{map.Slots.Count(s => s != 0)}\r\n"
                    + $"cluster_known_nodes:{map.Servers.Length}\r\ncluster_size:{map.Shards.Length}\r\n");
                break;
            case ("CLUSTER", "MYID"):
                output.Bulk(NameOf(me));
                break;
            case ("CLUSTER", "KEYSLOT") when words.Length == 3:
                output.Integer(KeySlot.Of(words[2]));
                break;
            case ("INFO", _):
                output.Bulk(
                    "# Server\r\nredis_version:7.0.0\r\nredis_mode:cluster\r\n"
                    + "# Replication\r\nrole:master\r\n# Cluster\r\ncluster_enabled:1\r\n");
                break;
            case ("CONFIG", "GET") or ("COMMAND", "DOCS"):
                output.Map(0);
                break;
            case ("COMMAND", _):
                output.Array(0);
                break;
            case ("READONLY" or "READWRITE" or "ASKING", _):
                output.Ok();
                break;
            default:
                output.Error($"ERR unknown command '{words[0]}', or not with {words.Length - 1} arguments");
                break;
        }
    }

    // Redis names a node by 40 digits.
    private static string NameOf(uint server) => server.ToString("x40", CultureInfo.InvariantCulture);

    private static (string Host, int Port) AddressOf(Server server) => RedisServer.ParseAddress(server.Clients);

    // Clients take the first server for the master. A shard that is being created has none.
    private IEnumerable<(int First, int Last, Server[] Servers)> Ranges(PlacementMap map) =>
        map.Ranges().Select(r => (r.First, r.Last, Servers: shards.ServersOf(map, r.Shard))).Where(r => r.Servers.Length > 0);

    private void Slots(PlacementMap map, RespOutput output)
    {
        (int First, int Last, Server[] Servers)[] ranges = [.. Ranges(map)];
        output.Array(ranges.Length);
        foreach ((int first, int last, Server[] servers) in ranges)
        {
            output.Array(2 + servers.Length);
            output.Integer(first);
            output.Integer(last);
            foreach (Server server in servers)
            {
                output.Array(3);
                output.Bulk(AddressOf(server).Host);
                output.Integer(AddressOf(server).Port);
                output.Bulk(NameOf(server.Id));
            }
        }
    }

    private void Shards(PlacementMap map, RespOutput output)
    {
        output.Array(map.Shards.Length);
        foreach (Shard shard in map.Shards)
        {
            (int First, int Last, Shard Shard)[] ranges = [.. map.Ranges().Where(r => r.Shard.Id == shard.Id)];
            output.Map(2);
            output.Bulk("slots");
            output.Array(ranges.Length * 2);
            foreach ((int first, int last, _) in ranges)
            {
                output.Integer(first);
                output.Integer(last);
            }

            Server[] servers = shards.ServersOf(map, shard);
            output.Bulk("nodes");
            output.Array(servers.Length);
            foreach (Server server in servers)
            {
                (string host, int port) = AddressOf(server);
                output.Map(7);
                foreach ((string key, object value) in new (string, object)[]
                {
                    ("id", NameOf(server.Id)), ("port", port), ("ip", host), ("endpoint", host),
                    ("role", server.Id == shard.Leader ? "master" : "replica"), ("replication-offset", 0), ("health", "online"),
                })
                {
                    output.Bulk(key);
                    if (value is int number)
                    {
                        output.Integer(number);
                    }
                    else
                    {
                        output.Bulk((string)value);
                    }
                }
            }
        }
    }

    // A server leads any number of shards: it is the master of all their slots.
    private string Line(PlacementMap map, Server server)
    {
        IEnumerable<string> slots = Ranges(map)
            .Where(r => r.Servers[0].Id == server.Id)
            .Select(r => string.Create(CultureInfo.InvariantCulture, $" {r.First}-{r.Last}"));
        string own = server.Id == me ? "myself," : "";
        string name = $"{NameOf(server.Id)} {server.Clients}@{AddressOf(server).Port}";
        return $"{name} {own}master - 0 0 {map.Version} connected{string.Concat(slots)}\n";
    }
}
