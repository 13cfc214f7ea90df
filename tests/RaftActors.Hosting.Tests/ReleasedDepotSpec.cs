using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>A context on <c>AddRaftDatabase</c> with a secret, and its backup folder, of release 0.7.0.</summary>
public sealed class ReleasedDepotSpec(ITestOutputHelper output) : ReleasedApplicationSpec("e00540db", "Depot", output)
{
    // The stream of the database "depot", as the name of its folder has it.
    private const string DepotStream = "346954269";

    // The runtime's records of the queue for the write lock, and of the parts of a large write.
    private const string QueueRecord = "key = x'0c'";
    private const string PartRecords = "key >= x'0e' AND key < x'0f'";

    protected override string Backup => Released("backups");

    [Fact]
    public void Archive_must_hold_the_ticket_and_the_parts_of_an_unfinished_write_and_no_whole_backup()
    {
        // The queue's version, its one turn with a ticket and 36 renewals, and 34 parts of that turn's first large write.
        const string Queue = "E801" + "01" + "09DA38E7D9E8A611" + "24" + "0122";
        foreach (int survivor in (int[])[1, 2])
        {
            Assert.Equal(Queue, ReadRecords(Released($"data/{survivor}"), survivor, "hex(value)", QueueRecord));
            Assert.Equal(34, CountParts(Released($"data/{survivor}"), survivor));
        }

        Assert.Equal([".raftlog"], Directory.GetFiles(Backup, "*", SearchOption.AllDirectories).Select(Path.GetExtension).Distinct());
    }

    [Fact]
    public Task Nodes_with_their_data_must_restore_themselves_to_the_moment_before_the_deletion()
    {
        TakeData();

        StartDepot(All, $"--Raft:RestoreUntil={Expected["moment"]}");

        return CheckAsync(All, "before");
    }

    [Fact]
    public async Task Key_must_stay_readable_for_0_7_0_while_the_upgrade_is_held()
    {
        TakeData();

        StartDepot(All, "--Raft:Finalize=Manual");

        foreach (int node in All)
        {
            await Nodes.GetAsync(node, "/health/ready");
            await Nodes.GetAsync(node, $"/unprotect?token={Expected["token"]}");
        }

        Assert.NotEmpty(ByteSearch.FilesWith(Nodes.Folder.Path, "masterKey"));
        Assert.Empty(ByteSearch.FilesWith(Nodes.Folder.Path, "encryptedKey"));
    }

    [Fact]
    public Task An_empty_node_must_restore_itself_to_the_newest_state() =>
        StartAndCheckAsync([1], $"--Raft:RestoreUntil={DateTime.UtcNow:s}Z");

    protected override Task StartAndCheckAsync(int[] nodes, params string[] options)
    {
        StartDepot(nodes, options);
        return CheckAsync(nodes, "now");
    }

    /// <summary>The answer <c>sql</c> is no page: it has the rows of each of its statements.</summary>
    protected override async Task<JsonNode> AskAsync(int node, string path, JsonNode expected)
    {
        if (path != "sql")
        {
            return await base.AskAsync(node, path, expected);
        }

        string[] script = [.. expected.AsObject().Select(statement => statement.Key)];
        JsonArray answers = await PostAsync<JsonArray>(node, "/sql", script);
        return new JsonObject(script.Zip(answers, (sql, rows) => KeyValuePair.Create(sql, rows?.DeepClone())));
    }

    private static long CountParts(string data, int node) => (long)ReadRecords(data, node, "count(*)", PartRecords);

    private static object ReadRecords(string data, int node, string result, string condition)
    {
        string path = Path.Combine(data, "state", $"raft-stream-{DepotStream}-node-{node}-state", "store", "state.db");
        using SqliteConnection file = new($"Data Source={path};Mode=ReadOnly;Pooling=false");
        file.Open();
        using SqliteCommand query = new($"SELECT {result} FROM _raft WHERE {condition}", file);
        return query.ExecuteScalar()!;
    }

    /// <summary>The nodes get the archive's secret and retention, but ports and folders of the test.</summary>
    private void StartDepot(int[] nodes, params string[] options)
    {
        JsonNode raft = JsonNode.Parse(File.ReadAllText(Released("appsettings.json")))!["Raft"]!;
        string[] settings = [$"--Raft:Secret={raft["Secret"]}", $"--Raft:BackupRetention={raft["BackupRetention"]}"];
        Start(nodes, hocon: "", [$"--Raft:BackupPath={Backup}", .. settings, .. options]);
    }

    private async Task CheckAsync(int[] nodes, string state)
    {
        foreach (int node in nodes)
        {
            await Nodes.GetAsync(node, "/health/ready");
            await AssertAnswersAsync(node, state);
            JsonNode unprotected = (await Nodes.GetAsync(node, $"/unprotect?token={Expected["token"]}")).As<JsonNode>();
            Assert.Equal((string?)Expected["text"], (string?)unprotected["text"]);
        }

        // Release 0.7.0 has stored the key in plain text.
        await Poll.UntilAsync(() => Nodes.Lines.Any(line => line.Contains("are now encrypted", StringComparison.Ordinal)));
        await AssertUnfinishedWriteIsDroppedAsync(nodes, state);
    }

    /// <summary>
    /// A new write has to take the lock from the killed process. It is sent in parts too, so a member that used the stored parts in place
    /// of the new ones would get another crate.
    /// </summary>
    private async Task AssertUnfinishedWriteIsDroppedAsync(int[] nodes, string state)
    {
        // More than one log entry holds. The application fills a crate with its label and its number.
        byte[] content = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("new 0;", 750_000)));

        int id = await PostAsync<int>(nodes[0], $"/crates?label=new&account=1&bytes={content.Length}");

        Assert.Equal((int)Expected["nextCrate"]!, id);
        string?[] labels = [.. Expected[state]!["crates"]!.AsArray().Select(crate => (string?)crate!["label"]), "new-0"];
        foreach (int node in nodes)
        {
            JsonArray crates = (await Nodes.GetAsync(node, "/crates")).As<JsonArray>();
            Assert.Equal(labels, crates.Select(crate => (string?)crate!["label"]));
            Assert.Equal(Convert.ToHexString(SHA256.HashData(content)), (string?)crates[^1]!["sha256"]);
            await Poll.UntilAsync(() => CountParts(Nodes.DataOf(node), node) == 0);
        }
    }

    private async Task<T> PostAsync<T>(int node, string path, object? body = null)
    {
        using HttpResponseMessage response = await Nodes.Http.PostAsJsonAsync(Nodes.UrlOf(node, path), body);
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<T>())!;
    }
}
