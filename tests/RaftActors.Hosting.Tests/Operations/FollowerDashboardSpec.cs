using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using RaftActors.Hosting.Tests.Network;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Operations;

[Trait("Tier", "Full")]
public sealed class FollowerDashboardSpec
{
    [Fact]
    public async Task Page_of_a_follower_must_show_every_member_with_its_lag_and_the_failures_left()
    {
        using TemporaryFolder folder = new();
        int[] ports = [FreePort.Next(), FreePort.Next(), FreePort.Next()];
        await using HostedNode one = await StartAsync(1), two = await StartAsync(2), three = await StartAsync(3);
        HostedNode[] nodes = [one, two, three];
        int leader = await Site.LeaderAsync([.. nodes.Select(n => n.System)]);
        (int shown, int stopped) = ((leader + 1) % 3, (leader + 2) % 3);
        using CancellationTokenSource late = new(2 * Site.Long);
        using HttpClient browser = new();
        await using Stream events = await browser.GetStreamAsync($"{nodes[shown].Url}/raft/events", late.Token);
        await using IAsyncEnumerator<SseItem<string>> page = SseParser.Create(events).EnumerateAsync(late.Token).GetAsyncEnumerator();

        JsonNode healthy = await UntilAsync(s => (int?)s["toleratedFailures"] == 1 && Enumerable.Range(0, 3).All(n => LagOf(s, n) == 0));
        Assert.Equal([1, 2, 3], healthy["peers"]!.AsArray().Select(p => (int)p!["node"]!));

        await nodes[stopped].DisposeAsync();
        RaftSession<Add, long> session = await nodes[shown].System.GetRaftStream<Add, long>(Site.Stream).OpenSessionAsync(Sessions.Patient);
        await Task.WhenAll(Enumerable.Range(0, 7).Select(async _ => await session.ProposeAsync(new Add(1), Site.Long)));

        // The page can say NotRunning first: a node that stops still answers for a moment after its stream has ended.
        await UntilAsync(s => (int?)s["toleratedFailures"] == 0 && LagOf(s, stopped) >= 7 && LagOf(s, shown) == 0
            && (string?)s["peers"]![stopped]!["trouble"] == "Unreachable");

        await nodes[leader].DisposeAsync();
        await UntilAsync(s => (int?)s["toleratedFailures"] == -1);

        Task<HostedNode> StartAsync(int id) =>
            HostedNode.StartAsync(HostedNode.Configure(folder.Path, id, ports), akka => akka.WithRaftStream<Counter>(Site.Stream));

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

    private static long? LagOf(JsonNode stream, int index) => (long?)stream["peers"]![index]!["lag"]!.AsArray().LastOrDefault();
}
