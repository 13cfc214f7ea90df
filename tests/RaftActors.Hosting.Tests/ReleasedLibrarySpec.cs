using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>
/// A <c>DbContextStateMachine</c> that has since been ported, a view of a dictionary, a state that has moved to SQLite, and commands that
/// threw, of release 0.5.0.
/// </summary>
public sealed class ReleasedLibrarySpec(ITestOutputHelper output) : ReleasedApplicationSpec("ed5a6fa0", "Library", output)
{
    protected override string[] PortedFiles => ["Machines.cs"];

    [Fact]
    public Task Port_must_replay_what_a_store_has_lost_with_the_same_keys()
    {
        // Without SQLite's write-ahead log, as after a power failure, the store of the killed node ends before the book "Drei".
        string store = Released($"data/3/state/raft-stream-{RaftStreamOptions.IdOf("shelves")}-node-3-state/store/state.db");
        Assert.True(File.Exists($"{store}-wal"));
        File.Delete($"{store}-wal");
        File.Delete($"{store}-shm");

        return OpenDataAsync();
    }

    protected override async Task StartAndCheckAsync(int[] nodes, params string[] options)
    {
        // On a busy machine, EF Core takes many seconds to compile its first query.
        Start(nodes, "raft-actors.stream-defaults.client-timeout = 30s", options);
        foreach (int node in nodes)
        {
            await AssertAnswersAsync(node);
        }

        Assert.Equal(4, await PostAsync<long>("/fees", new { Who = "di", Cents = 8, Parts = 2 }));
        Assert.Equal(1, await PostAsync<long>("/visits", new { Room = "a new room" }));
        Guid book = await PostAsync<Guid>("/books", new { Title = "Vier", Price = 100, Copies = 1 });
        foreach (int node in nodes)
        {
            // The new name appears only if the restored view is still linked to its dictionary.
            Assert.Equal(["ann=100", "bo=100", "cy=7", "di=8"], (await Nodes.GetAsync(node, "/fees")).As<string[]>());
            Assert.Equal(6, await Nodes.TotalAsync(node, "/visits"));
            JsonArray books = (await Nodes.GetAsync(node, "/books")).As<JsonArray>();
            Assert.Equal([19.99m / 3, 19.99m, 100], books.Skip(1).Select(found => (decimal)found!["price"]!));
            Assert.Equal(book, (Guid)books[^1]!["id"]!);
            await Nodes.GetAsync(node, "/health/ready");
        }
    }

    // The file has the prices, which are decimals, rounded to doubles.
    protected override JsonNode AsRecorded(JsonNode answer)
    {
        foreach (JsonObject book in (answer as JsonArray ?? []).OfType<JsonObject>())
        {
            book["price"] = (double)book["price"]!;
        }

        return answer;
    }

    private async Task<T?> PostAsync<T>(string path, object command)
    {
        using HttpResponseMessage response = await Nodes.Http.PostAsJsonAsync(Nodes.UrlOf(1, path), command);
        return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<T>();
    }
}
