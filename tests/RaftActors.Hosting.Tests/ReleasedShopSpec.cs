using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>A state in SQLite, a durable reader and persistent actors of release 0.4.0, under their unchanged application.</summary>
public sealed class ReleasedShopSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly DateTimeOffset DayAfterWriting = new(2026, 12, 29, 0, 0, 0, TimeSpan.Zero);

    private readonly ReleasedFolders _released = new("425b50c8-shop.tar.gz");
    private readonly WebProcesses _shops = new(output);

    public void Dispose()
    {
        _shops.Dispose();
        _released.Dispose();
    }

    [Fact]
    public Task Data_must_open_whole_on_every_node()
    {
        int[] nodes = [1, 2, 3];
        Array.ForEach(nodes, node => Directory.Move(Released($"data/{node}"), _shops.DataOf(node)));
        return StartAndCheckAsync(nodes);
    }

    [Fact]
    public async Task Restored_backup_must_answer_the_same()
    {
        string settings = _shops.Folder.File("appsettings.json");
        var raft = new { NodeId = 1, DataPath = _shops.DataOf(1), Nodes = new Dictionary<int, string> { [1] = _shops.AddressOf(1) } };
        await File.WriteAllTextAsync(settings, JsonSerializer.Serialize(new { Raft = raft }));

        (await Tool.RunAsync("restore", "--from", Released("shop.backup"), "--config", settings)).MustBe(0);

        await StartAndCheckAsync([1]);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Operator_must_change_the_state_only_when_the_upgrade_is_finalized()
    {
        int[] nodes = [1, 2, 3];
        Array.ForEach(nodes, node => Directory.Move(Released($"data/{node}"), _shops.DataOf(node)));
        await StartAndCheckAsync(nodes, "--Raft:Finalize=Manual");
        string[] sql = ["sql", "--node", _shops.AddressOf(1), "--stream", "store"];
        string[] change = [.. sql, "UPDATE orders SET note = 'mended' WHERE id = 1", "--confirm", "change 1 row in store"];

        (await Tool.RunAsync(change)).MustBe(1, "Nothing was changed. Release 0.4.0 could not apply");
        (await Tool.RunAsync([.. sql, "ANALYZE"])).MustBe(1, "0.4.0");
        (await Tool.RetryAsync("finalize", "--node", _shops.AddressOf(2))).MustBe(0);
        (await Tool.RunAsync(change)).MustBe(0);

        await _shops.GetAsync(3, "/orders", "mended");
    }

    [Fact]
    public void Application_must_have_the_source_of_the_archive() => Assert.All(Directory.GetFiles(Released("app")), file => Assert.Equal(
        File.ReadLines(file), File.ReadLines(Path.Combine(Repository.Root, "tests/Shared/ReleasedData/Shop", Path.GetFileName(file)))));

    private string Released(string path) => Path.Combine(_released.Path, path);

    private async Task StartAndCheckAsync(int[] nodes, params string[] more)
    {
        JsonNode expected = JsonNode.Parse(await File.ReadAllTextAsync(Released("expected.json")))!;
        string hocon = $"{expected["hocon"]}\n{ShiftedScheduler.StartingAt(DayAfterWriting, "Shop")}";
        foreach (int node in nodes)
        {
            string[] arguments = [.. _shops.RaftArguments(node, nodes), $"--Raft:Hocon={hocon}", .. more];
            _shops.Start(node, _shops.Application(node, "Shop.dll", arguments));
        }

        // The timer of order 4 is overdue.
        await Task.WhenAll(nodes.Select(node => _shops.GetAsync(node, "/orders", "expired")));
        foreach (int node in nodes)
        {
            // The keys come first, so that the queries would show an order that was placed again.
            foreach (JsonNode? key in expected["keys"]!.AsArray())
            {
                Assert.Equal((int)key![2]!, await Poll.UntilAsync(() => OrderAsync(node, $"{key[0]}", key[1]!), answer => answer < 500));
            }

            foreach ((string path, JsonNode? answer) in expected["get"]!.AsObject())
            {
                Assert.Equal(answer!.ToJsonString(), (await _shops.GetAsync(node, $"/{path}")).As<JsonNode>().ToJsonString());
            }
        }

        // After an election, another node continues the mail and may repeat some of it.
        string[] mail = expected["mail"].Deserialize<string[]>()!;
        string[][] sent = await Poll.UntilAsync(
            () => Task.WhenAll(nodes.Select(async node => (await _shops.GetAsync(node, "/mail")).As<string[]>())),
            all => !mail.Except(all.SelectMany(ofNode => ofNode)).Any());
        Assert.All(sent, ofNode => Assert.Equal(mail.Intersect(ofNode), ofNode.Distinct()));
    }

    /// <summary>Returns the number of the order, or the status of a failure.</summary>
    private async Task<int> OrderAsync(int node, string key, JsonNode order)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, _shops.UrlOf(node, "/orders")) { Content = JsonContent.Create(order) };
        request.Headers.Add("Idempotency-Key", key);
        using HttpResponseMessage response = await _shops.Http.SendAsync(request);
        return response.IsSuccessStatusCode ? await response.Content.ReadFromJsonAsync<int>() : (int)response.StatusCode;
    }
}
