using System.Diagnostics;
using System.Net;
using Examples.Shared;
using StackExchange.Redis;

namespace ShardedKv.Demo;

/// <summary>
/// Clients count while a shard is split, a fourth server joins and gets its part, and a server is killed. In the end every counter has what
/// the clients know: nothing is lost, nothing done twice.
/// </summary>
internal sealed class ShardingDemo(Demonstration scene, string[] peers, string[] clients) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly List<OwnProcess> _servers = [];

    public static Task<int> RunAsync(string[] args) => Demonstration.RunAsync("sharded-kv", args, async scene =>
    {
        string[] addresses = Demonstration.FreeAddresses(8);
        using ShardingDemo demo = new(scene, addresses[..4], addresses[4..]);
        return await demo.RunAsync();
    });

    public void Dispose() => _servers.ForEach(s => s.Dispose());

    private async Task<int> RunAsync()
    {
        scene.Say($"three servers with four shards start; try redis-cli -c -p {IPEndPoint.Parse(clients[0]).Port}");
        for (int id = 1; id <= 3; id++)
        {
            StartServer(id, peers[..3]);
        }

        ConfigurationOptions options = new()
        {
            AllowAdmin = true,
            AsyncTimeout = 15_000,

            // Where a server is gone the client asks the others soon who has its slots.
            BacklogPolicy = BacklogPolicy.FailFast,
            ConfigCheckSeconds = 1,
        };
        Array.ForEach(clients[..3], c => options.EndPoints.Add(c));
        await using ConnectionMultiplexer redis = await ConnectAsync(options);
        IServer server = redis.GetServer(clients[0]);
        await UntilAsync("every slot has a server", server, c => c.Nodes.Sum(n => n.Slots.Sum(s => s.To - s.From + 1)) == 16384);
        Counters counters = new(redis.GetDatabase(), 200);
        using CancellationTokenSource stop = new();
        Task load = counters.CountAsync(8, stop.Token);
        await Task.Delay(scene.Load);
        scene.Say($"{counters.Certain} increments of 200 counters, by StackExchange.Redis");

        counters.TakeSlowest();
        await server.ExecuteAsync("SHARD", "SPLIT", "1");
        TimeSpan slowest = counters.TakeSlowest();
        await Task.Delay(scene.Load);
        scene.Say($"shard 1 is split under load, at most {slowest.TotalMilliseconds:0} ms for a client; {counters.Certain} increments");

        StartServer(4, peers, $"--Join={peers[0]}");
        EndPoint fourth = IPEndPoint.Parse(clients[3]);
        await UntilAsync("the new server leads a shard", server, c => c[fourth] is { Slots.Count: > 0 });
        await Task.Delay(scene.Load);
        scene.Say($"a fourth server has joined and taken over shards; {counters.Certain} increments");

        _servers[1].Kill();
        long before = counters.Certain;
        TimeSpan killed = scene.Elapsed;
        while (counters.Certain < before + 200 && scene.Elapsed < killed + Patience)
        {
            await Task.Delay(20);
        }

        scene.Say($"kill -9 of server 2; {counters.Certain - before} increments more within {(scene.Elapsed - killed).TotalSeconds:0.0} s");
        await Task.Delay(scene.Load);
        await stop.CancelAsync();
        await load;
        int wrong = await counters.WrongAsync();
        scene.Say($"{counters.Certain} increments are certain, {counters.Perhaps} got no answer; {wrong} of 200 counters are wrong");
        return wrong;
    }

    private void StartServer(int id, string[] known, params string[] more) => _servers.Add(new OwnProcess(
        Path.Combine(scene.Folder, $"server{id}.log"),
        [
            "server", $"--Raft:NodeId={id}", .. known.Select((a, i) => $"--Raft:Nodes:{i + 1}={a}"),
            $"--Raft:DataPath={Path.Combine(scene.Folder, $"server{id}")}", $"--Clients={clients[id - 1]}", "--EndWithInput=true", .. more,
        ]));

    private static async Task<ConnectionMultiplexer> ConnectAsync(ConfigurationOptions options)
    {
        for (long begun = Stopwatch.GetTimestamp(); ; await Task.Delay(200))
        {
            try
            {
                return await ConnectionMultiplexer.ConnectAsync(options);
            }
            catch (RedisConnectionException) when (Stopwatch.GetElapsedTime(begun) < Patience)
            {
                // They are starting.
            }
        }
    }

    private static async Task UntilAsync(string what, IServer server, Func<ClusterConfiguration, bool> condition)
    {
        for (long begun = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begun) < Patience; await Task.Delay(200))
        {
            try
            {
                if (await server.ClusterNodesAsync() is { } cluster && condition(cluster))
                {
                    return;
                }
            }
            catch (RedisException)
            {
                // Not yet.
                // Not yet.
            }
        }

        throw new TimeoutException($"It took too long until {what}.");
    }
}
