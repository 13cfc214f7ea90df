using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>A state in SQLite, a durable reader and persistent actors of release 0.4.0, under their unchanged application.</summary>
public sealed class ReleasedShopSpec(ITestOutputHelper output) : ReleasedApplicationSpec("425b50c8", "Shop", output)
{
    private static readonly DateTimeOffset DayAfterWriting = new(2026, 12, 29, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Operator_must_change_the_state_only_when_the_upgrade_is_finalized()
    {
        await OpenDataAsync("--Raft:Finalize=Manual");
        string[] sql = ["sql", "--node", Nodes.AddressOf(1), "--stream", "store"];
        string[] change = [.. sql, "UPDATE orders SET note = 'mended' WHERE id = 1", "--confirm", "change 1 row in store"];

        (await Tool.RunAsync(change)).MustBe(1, "Nothing was changed. The previous build could not apply");
        (await Tool.RunAsync([.. sql, "ANALYZE"])).MustBe(1, "0.4.0");
        (await Tool.RetryAsync("finalize", "--node", Nodes.AddressOf(2))).MustBe(0);
        (await Tool.RunAsync(change)).MustBe(0);

        await Nodes.GetAsync(3, "/orders", "mended");
    }

    protected override async Task StartAndCheckAsync(int[] nodes, params string[] options)
    {
        Start(nodes, ShiftedScheduler.StartingAt(DayAfterWriting, "Shop"), options);

        // The timer of order 4 is overdue.
        await Task.WhenAll(nodes.Select(node => Nodes.GetAsync(node, "/orders", "expired")));
        foreach (int node in nodes)
        {
            // The keys come first, so that the queries would show an order that was placed again.
            foreach (JsonNode? key in Expected["keys"]!.AsArray())
            {
                Assert.Equal((int)key![2]!, await Poll.UntilAsync(() => OrderAsync(node, $"{key[0]}", key[1]!), answer => answer < 500));
            }

            await AssertAnswersAsync(node);
        }

        // After an election, another node continues the mail and may repeat some of it.
        string[] mail = Expected["mail"].Deserialize<string[]>()!;
        string[][] sent = await Poll.UntilAsync(
            () => Task.WhenAll(nodes.Select(async node => (await Nodes.GetAsync(node, "/mail")).As<string[]>())),
            all => !mail.Except(all.SelectMany(ofNode => ofNode)).Any());
        Assert.All(sent, ofNode => Assert.Equal(mail.Intersect(ofNode), ofNode.Distinct()));
    }

    /// <summary>Returns the number of the order, or the status of a failure.</summary>
    private async Task<int> OrderAsync(int node, string key, JsonNode order)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, Nodes.UrlOf(node, "/orders")) { Content = JsonContent.Create(order) };
        request.Headers.Add("Idempotency-Key", key);
        using HttpResponseMessage response = await Nodes.Http.SendAsync(request);
        return response.IsSuccessStatusCode ? await response.Content.ReadFromJsonAsync<int>() : (int)response.StatusCode;
    }
}
