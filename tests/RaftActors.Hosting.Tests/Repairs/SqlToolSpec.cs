using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Repairs;

/// <summary><c>raftactors sql</c>.</summary>
[Collection(VirtualTime.Name)]
public sealed class SqlToolSpec
{
    private const string Numbers = "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n)";

    [Fact]
    public async Task Query_must_print_values_exactly_and_harmlessly_and_mistakes_as_plain_errors()
    {
        await using VirtualHosts cluster = await StartAsync();
        const string Values =
            "SELECT 9223372036854775807 AS a, 1.0 AS a, NULL AS \"\e[2J\", x'00FF' AS b, @text AS c; SELECT 1 AS none WHERE 0";
        const string Text = "[red]é\"\\\n\e]0;\u009B\u202E";

        Assert.Equal(
            """
            a                   | a   | \u001B[2J | b       | c
            --------------------+-----+-----------+---------+---------------------------------
            9223372036854775807 | 1.0 | NULL      | x'00FF' | [red]é"\\\n\u001B]0;\u009B\u202E
            (1 row)
            none
            ----
            (0 rows)

            """,
            await SqlAsync(cluster, 2, 0, Values, "--table", "--param", $"text={Text}"),
            ignoreLineEndingDifferences: true);
        string json = await SqlAsync(cluster, 3, 0, Values.Split("; ")[0], "--param", $"text={Text}", "--json");
        Assert.Contains("""{"a": 9223372036854775807, "a:2": 1.0, "\u001B[2J": null, "b": {"base64": "AP8="}""", json);
        Assert.Equal(Text, (string?)JsonNode.Parse(json)![0]!["c"]);

        // Both the request and the answer take several messages.
        string file = cluster.Folder.File("query.sql");
        File.WriteAllText(file, $"-- {new string('x', 50_000)}\r\n{Numbers} SELECT x, zeroblob(100) FROM n LIMIT 2500;", Encoding.Unicode);
        JsonArray rows = JsonNode.Parse(await SqlAsync(cluster, 1, 0, "--file", file, "--json"))!.AsArray();
        Assert.Equal(Enumerable.Range(1, 2500), rows.Select(row => (int)row!["x"]!));
        File.WriteAllBytes(file, [.. "SELECT\n'"u8, 0xE9, .. "'"u8]);
        Assert.Contains("line 2", await SqlAsync(cluster, 1, 2, "--file", file));

        (string Sql, string Error)[] mistakes =
        [
            ("SELECT \"\e[2J\" FROM authors", "no such column: \"\uFFFD[2J"),
            ("SELECT * FROM _raft", "belongs to RaftActors"),
            ("SELECT @missing", "@missing has no value"),
            ("DELETE FROM books; UPDATE authors SET nam = 1", "no such column: nam"),
            ("UPDATE authors SET name = 'same'", "UNIQUE constraint"),
            ("BEGIN; DELETE FROM books; COMMIT", "Leave out BEGIN"),
            ("DROP TABLE books", "only in OnVersionRaised"),
            ($"{Numbers} INSERT INTO books SELECT 1, x FROM n", "interrupted after 5000000 steps"),
        ];
        foreach ((string sql, string error) in mistakes)
        {
            Assert.Contains(error, await SqlAsync(cluster, 1, 1, sql, "--confirm", "change at most 99 rows in library"));
        }

        Assert.Contains("CREATE TABLE books", await SqlAsync(cluster, 1, 0, "SELECT sql FROM sqlite_schema"));
        await AssertHealthyAsync(cluster, copies: 4);
    }

    [Fact]
    public async Task Change_must_be_previewed_confirmed_logged_and_invisible_to_subscribers()
    {
        await using VirtualHosts cluster = await StartAsync();
        const string Delete = "DELETE FROM authors WHERE name = 'Ada' RETURNING name; ANALYZE";
        RaftStream<AddAuthor> library = cluster.System(1).GetRaftStream<AddAuthor>("library");
        Task<long> noticed = library.WaitForAsync(new CountAuthors(), count => count == 1);

        string preview = await SqlAsync(cluster, 2, 1, Delete);
        Assert.Contains("Ada", preview);
        Assert.Contains("3 rows (authors: 1 deleted; books: 2 deleted)", preview);
        preview = await SqlAsync(cluster, 2, 1, Delete, "--confirm", "change 1 row in library");
        Assert.Contains("--confirm \"change 3 rows in library\"", preview);
        await Task.WhenAll(cluster.Running.Select(node => Member(cluster, node).EnterReadOnlyModeAsync()));
        Assert.Contains("Nothing was changed", await SqlAsync(cluster, 2, 1, Delete, "--confirm", "change 3 rows in library"));
        await Task.WhenAll(cluster.Running.Select(node => Member(cluster, node).LeaveReadOnlyModeAsync()));
        await AssertHealthyAsync(cluster, copies: 4);

        JsonNode done = JsonNode.Parse(await SqlAsync(cluster, 3, 0, Delete, "--json", "--confirm", "change 3 rows in library"))!;

        Assert.Equal((3, 1), ((int)done["rows"]!, await noticed.WaitAsync(Poll.Limit)));
        Assert.True(cluster.HasLogged($"with entry {done["index"]}: 3 rows (authors: 1 deleted; books: 2 deleted)"));
        Assert.False(cluster.HasLogged("Ada"));
        await library.ProposeAsync(new AddAuthor("Cy"));
        Assert.Equal(["Ada", "Bo", "Cy"], await library.SubscribeAsync().Take(3).Select(applied => applied.Command.Name).ToArrayAsync());

        // This member applies the whole log again.
        string states = cluster.MachineOf(2).States!;
        await cluster.StopAsync(2);
        Directory.Delete(states, recursive: true);
        await cluster.StartAsync(2);
        await AssertHealthyAsync(cluster, copies: 4);
    }

    [Fact]
    public async Task Change_must_be_applied_once_if_its_answer_is_lost_and_not_if_other_rows_match_by_then()
    {
        await using VirtualHosts cluster = await StartAsync();
        string[] change = ["UPDATE books SET copies = copies + 1", "--confirm", "change 4 rows in library"];
        int leader = (int)(await Elections.LeaderAsync([.. cluster.Running.Select(node => Member(cluster, node))])).NodeId.Value;
        int[] followers = [.. cluster.Running.Except([leader])];
        Array.ForEach(followers, node => cluster.MachineOf(node).DiskDelay = TimeSpan.FromMilliseconds(500));
        LogIndex before = (await Member(cluster, leader).GetStatusAsync()).LastEntry.Index;

        Task<string> tool = SqlAsync(cluster, leader, 1, [.. change, "--timeout", "10"]);
        await Member(cluster, followers[0]).UntilAsync(status => status.LastEntry.Index > before);
        cluster.MachineOf(leader).IsPartitioned = true;
        Array.ForEach(followers, node => cluster.MachineOf(node).DiskDelay = TimeSpan.Zero);
        await cluster.StopAsync(leader);

        string key = Assert.Single(Regex.Matches(await tool, @"unknown.*--retry (\S+)")).Groups[1].Value;
        string repeated = await SqlAsync(cluster, followers[0], 0, [.. change, "--table", "--retry", key]);
        Assert.Contains($"Entry {before.Next} has changed 4 rows", repeated);
        await AssertHealthyAsync(cluster, copies: 8);

        // A repetition has no preview, so this is what happens to a change after a command has come between.
        await cluster.System(followers[0]).GetRaftStream<AddAuthor>("library").ProposeAsync(new AddAuthor("Cy"));
        string other = $"{key.Split('-')[0]}-{Guid.NewGuid():N}";
        Assert.Contains("would now affect 6 rows", await SqlAsync(cluster, followers[1], 1, [.. change, "--retry", other]));
        await AssertHealthyAsync(cluster, copies: 10);
    }

    [Fact]
    public async Task Tenant_must_be_reached_by_name_through_a_node_without_a_replica_while_another_is_down()
    {
        await using VirtualHosts cluster = new(4, builder => builder.Services.AddRaftCatalog<Library, AddAuthor>("libraries"))
        {
            Timeouts = InProcessCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        CatalogStream<AddAuthor> tenant = await cluster[1].GetRequiredService<RaftCatalog<AddAuthor>>().CreateAsync("north");
        await tenant.ProposeAsync(new AddAuthor("Ada"));
        int outside = cluster.Running.Except(tenant.Nodes.Select(node => (int)node.Value)).Single();
        await cluster.StopAsync((int)tenant.Nodes.Last().Value);

        await RunAsync(0, "libraries/north", "UPDATE authors SET name = 'Bo'", "--confirm", "change 1 row in libraries/north");

        Assert.Contains("Bo", await RunAsync(0, $"{tenant.Id}", "SELECT name FROM authors"));
        Assert.Contains("No node runs a stream 'libraries/south'", await RunAsync(1, "libraries/south", "SELECT 1"));
        Assert.Contains("does not keep its state in SQLite", await RunAsync(1, "libraries", "SELECT 1"));

        Task<string> RunAsync(int code, string stream, params string[] words) =>
            ToolAsync(cluster, outside, code, ["--stream", stream, .. words]);
    }

    [Fact]
    public async Task Request_must_not_reach_another_cluster_that_has_taken_over_an_address()
    {
        await using VirtualHosts cluster = await StartAsync();
        await cluster.StopAsync(2, 3);
        cluster.LoseDisk(3);
        await cluster.StartHostAsync(3, null, (akka, _) => akka
            .WithRaft(raft => (raft.NodeId, raft.Nodes["3"], raft.DataPath) = (3, cluster.Address(3), cluster.DataOf(9)))
            .WithRaftStream<Library>("library"));
        await SqlAsync(cluster, 3, 0, "SELECT 1");

        await SqlAsync(cluster, 1, 1, "SELECT 1", "--timeout", "20");
        (_, string purge) = await cluster.RunToolAsync(["purge", "--node", cluster.Address(1)]);
        Assert.Contains("a node of another cluster", purge, StringComparison.Ordinal);
    }

    private static RaftStream Member(VirtualHosts cluster, int node) => cluster.System(node).GetRaftStream("library");

    private static async Task<VirtualHosts> StartAsync()
    {
        VirtualHosts cluster = new(3, streams: akka => akka.WithRaftStream<Library>("library"))
        {
            Timeouts = InProcessCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await cluster.System(1).GetRaftStream<AddAuthor>("library").ProposeAsync(new AddAuthor("Ada"));
        await cluster.System(1).GetRaftStream<AddAuthor>("library").ProposeAsync(new AddAuthor("Bo"));
        return cluster;
    }

    private static Task<string> SqlAsync(VirtualHosts cluster, int node, int code, params string[] words) =>
        ToolAsync(cluster, node, code, ["--stream", "library", .. words]);

    private static async Task<string> ToolAsync(VirtualHosts cluster, int node, int code, string[] words)
    {
        (int Code, string Output) result = await cluster.RunToolAsync(["sql", "--node", cluster.Address(node), .. words]);
        Assert.True(result.Code == code, $"exit code {result.Code}: {result.Output}");
        return result.Output;
    }

    private static async Task AssertHealthyAsync(VirtualHosts cluster, int copies)
    {
        string json = await SqlAsync(cluster, cluster.Running.First(), 0, "SELECT sum(copies) AS copies FROM books", "--json");
        Assert.Equal(copies, (int)JsonNode.Parse(json)![0]!["copies"]!);
        LogIndex last = (await Member(cluster, cluster.Running.First()).GetStatusAsync()).AppliedIndex;
        await Poll.UntilAsync(
            () => Task.WhenAll(cluster.Running.Select(node => Member(cluster, node).GetStatusAsync())),
            all => all.All(status => status.IsReady && status.VerifiedIndex >= last));
        Assert.False(cluster.HasLogged("undone and skipped"));
    }
}
