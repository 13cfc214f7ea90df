using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>Writes to every stream of the service, and knows what was acknowledged. One call at a time.</summary>
internal sealed class Customers(ServiceNodes nodes)
{
    private const int ArchivedPoints = 1_000_000;

    private readonly List<string> _shops = ["north", "south"];
    private readonly List<int> _earned = [];
    private int _attemptsToEarn;
    private volatile int _rounds;

    /// <summary>How many writes each stream has acknowledged.</summary>
    public int Rounds => _rounds;

    private IEnumerable<string> Stores => ["/store", .. _shops.Select(shop => $"/shops/{shop}")];

    /// <summary>Creates the tenants and their product, and a persistent actor with a snapshot.</summary>
    public async Task OpenAsync(int node)
    {
        await Task.WhenAll(_shops.Select(shop => nodes.SendAsync(node, "PUT", $"/shops/{shop}")));
        await Task.WhenAll(Stores.Select(store => nodes.SendAsync(node, "PUT", $"{store}/products/tea/Darjeeling")));
        await nodes.SendAsync(node, "POST", $"/wallet/{ArchivedPoints}");
        await nodes.SendAsync(node, "POST", "/wallet/archive");
    }

    public async Task DeleteShopAsync(int node, string shop)
    {
        await nodes.SendAsync(node, "DELETE", $"/shops/{shop}");
        _shops.Remove(shop);
    }

    /// <summary>Each round writes once to every stream.</summary>
    public async Task WriteAsync(int node, int rounds = 1)
    {
        for (int round = 0; round < rounds; round++)
        {
            string key = Customer(_rounds);
            await Task.WhenAll(
            [
                EarnAsync(node),
                nodes.SendAsync(node, "PUT", $"/stock/{key}"),
                .. Stores.Select(store => nodes.SendAsync(node, "PUT", $"{store}/orders/{key}")),
            ]);
            _rounds++;
        }
    }

    /// <summary>Every node must have each acknowledged write once, and all must answer alike.</summary>
    /// <returns>The answers, with the times and random codes that SQLite has stored.</returns>
    public async Task<string> CheckAsync() => Assert.Single((await Task.WhenAll(nodes.All.Select(CheckAsync))).Distinct());

    private static string Customer(int round) => $"customer{round}";

    private async Task<string> CheckAsync(int node)
    {
        Assert.Equal(_rounds, await nodes.GetAsync<int>(node, "/stock"));
        Assert.Equal(_shops, await nodes.GetAsync<string[]>(node, "/shops"));
        JsonArray[] orders = await Task.WhenAll(Stores.Select(store => nodes.GetAsync<JsonArray>(node, $"{store}/orders")));
        Assert.All(orders, store => Assert.Equal(Enumerable.Range(0, _rounds).Select(Customer), store.Select(o => $"{o!["customer"]}")));
        JsonNode tea = Assert.Single(await nodes.GetAsync<JsonArray>(node, "/store/products?search=darjeeling"))!;
        Assert.Equal(1_000_000 - _rounds, (int)tea["count"]!);

        // An attempt without an answer may be stored too, but nothing twice.
        int[] points = await nodes.GetAsync<int[]>(node, "/points");
        Assert.Equal(_earned, points.Where(_earned.Contains));
        Assert.Distinct(points);
        Assert.All(points, earned => Assert.InRange(earned, 1, _attemptsToEarn));
        JsonNode wallet = await nodes.GetAsync<JsonNode>(node, "/wallet");
        Assert.Equal((ArchivedPoints + points.Sum(), 1), ((int)wallet["points"]!, (int)wallet["snapshot"]!));
        return string.Join('\n', [.. orders.Select(store => store.ToJsonString()), wallet.ToJsonString()]);
    }

    // A persistent actor has no idempotency keys, so each attempt earns another number.
    private async Task EarnAsync(int node)
    {
        await Poll.UntilAsync(
            () => nodes.TrySendAsync(node, "POST", $"/wallet/{++_attemptsToEarn}"),
            reply => reply is { IsSuccess: true },
            ServiceNodes.Limit);
        _earned.Add(_attemptsToEarn);
    }
}
