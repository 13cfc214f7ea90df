using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Operations;

[Collection(VirtualTime.Name)]
public sealed class FollowerDashboardSpec
{
    [Fact]
    public async Task Page_of_a_follower_must_show_every_member_with_its_lag_and_the_failures_left()
    {
        await using VirtualHosts cluster = new(3, streams: akka => akka.WithRaftStream<Counter>("counter"))
        {
            Endpoints = app => app.MapRaftDashboard(),
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        int leader = (int)(await Elections.ElectAsync([.. cluster.Running.Select(node => cluster.Stream(node))])).NodeId.Value;
        (int shown, int stopped) = ((leader % 3) + 1, ((leader + 1) % 3) + 1);
        using CancellationTokenSource late = new(Poll.Limit);
        await using Stream events = await cluster.Http(shown).GetStreamAsync("/raft/events", late.Token);
        await using IAsyncEnumerator<SseItem<string>> page = SseParser.Create(events).EnumerateAsync(late.Token).GetAsyncEnumerator();

        JsonNode healthy = await UntilAsync(s => (int?)s["toleratedFailures"] == 1 && cluster.Founders.All(n => LagOf(s, n) == 0));
        Assert.Equal([1, 2, 3], healthy["peers"]!.AsArray().Select(p => (int)p!["node"]!));

        await cluster.StopAsync(stopped);
        await Task.WhenAll(Enumerable.Range(0, 7).Select(_ => cluster.Counter(shown).WriteAsync(new Add(1))));

        // The page can say NotRunning first: a node that stops still answers for a moment after its stream has ended.
        await UntilAsync(s => (int?)s["toleratedFailures"] == 0 && LagOf(s, stopped) >= 7 && LagOf(s, shown) == 0
            && (string?)s["peers"]![stopped - 1]!["trouble"] == "Unreachable");

        await cluster.StopAsync(leader);
        await UntilAsync(s => (int?)s["toleratedFailures"] == -1);

        async Task<JsonNode> UntilAsync(Func<JsonNode, bool> holds)
        {
            while (true)
            {
                Assert.True(await page.MoveNextAsync());
                if (JsonNode.Parse(page.Current.Data)!["streams"]!.AsArray() is [{ } stream] && holds(stream))
                {
                    return stream;
                }
            }
        }
    }

    private static long? LagOf(JsonNode stream, int node) => (long?)stream["peers"]![node - 1]!["lag"]!.AsArray().LastOrDefault();
}
