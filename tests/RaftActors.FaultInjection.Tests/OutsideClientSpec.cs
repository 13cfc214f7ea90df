using RaftActors.Tests.Shared;
using StackExchange.Redis;

namespace RaftActors.FaultInjection.Tests;

/// <summary>KvServer as applications know Redis: through StackExchange.Redis, which knows nothing of this project.</summary>
public sealed class OutsideClientSpec
{
    [Fact]
    public async Task StackExchange_Redis_must_find_what_it_wrote_and_go_on_without_the_leader()
    {
        // The first writes cannot be repeated, so nodes that are still being compiled must keep their leader.
        await using TestCluster cluster = await TestCluster.StartAsync(3, TestCluster.OneLeader);
        ConfigurationOptions options = new() { AbortOnConnectFail = false };
        foreach (int node in cluster.Nodes.NodeIds)
        {
            options.EndPoints.Add(cluster.Nodes.EndpointOf(node));
        }

        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(options);
        IDatabase database = redis.GetDatabase();
        byte[] bytes = [0, 13, 10, 255, .. "text"u8];
        Assert.True(await database.StringSetAsync("bytes", bytes));
        Assert.Equal(bytes, (byte[]?)await database.StringGetAsync("bytes"));
        Assert.False(await database.StringSetAsync("bytes", "other", when: When.NotExists));
        Assert.True(await database.StringSetAsync("short", "lived", TimeSpan.FromMinutes(5)));
        Assert.InRange((await database.KeyTimeToLiveAsync("short"))!.Value, TimeSpan.FromMinutes(4), TimeSpan.FromMinutes(5));
        Assert.True(await database.KeyDeleteAsync("short"));
        Assert.True((await database.StringGetAsync("short")).IsNull);

        // One pipeline, as many callers make it.
        long[] counts = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => database.StringIncrementAsync("visits")));
        Assert.Equal(Enumerable.Range(1, 200).Select(n => (long)n), counts.Order());

        await cluster.Nodes.KillAsync(await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience));
        await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience);
        Assert.Equal(200, await AgainAsync(async () => (long)await database.StringGetAsync("visits")));
        Assert.True(await AgainAsync(() => database.StringSetAsync("after", "all")));
        Assert.Equal("all", (string?)await AgainAsync(() => database.StringGetAsync("after")));
    }

    // Reads, and writes that do no harm twice, while the client finds out which servers are left.
    private static Task<T> AgainAsync<T>(Func<Task<T>> command) =>
        Poll.RetryAsync(command, e => e is RedisException or RedisTimeoutException);
}
