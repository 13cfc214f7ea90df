using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using static RaftActors.FaultInjection.Tests.Platforms.ServiceNodes;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>The life of one cluster. Each step asserts that it has happened, and that no acknowledged write is lost.</summary>
internal sealed class ServiceLife(ServiceNodes nodes)
{
    private const string Catalog = "shops";
    private const string DeletedShop = "south";

    // One word each, so that the full-text index holds them as they are.
    private const string SecretOfRow = "qzxrowsecret";
    private const string SecretOfShop = "wvkshopsecret";

    private readonly Customers _customers = new(nodes);

    /// <summary>Node 1, or in a mixed cluster every node.</summary>
    private IEnumerable<int> OnePerPlatform => nodes.All.DistinctBy(nodes.PlatformOf);

    public async Task RunAsync()
    {
        Func<Task>[] steps = [FoundAsync, KillAndCatchUpAsync, CompareStatesAsync, DeleteShopAsync, CorrectAsync, PurgeAsync, RestoreAsync];
        foreach (Func<Task> step in steps)
        {
            nodes.Note(step.Method.Name);
            await step();
            await _customers.CheckAsync();
        }

        nodes.Note($"Done: each stream has all its {_customers.Rounds} writes");

        // ASP.NET Core logs an error for each probe of a node that is still starting.
        string[] errors = [.. nodes.Lines.Where(line => Regex.IsMatch(line, @"^(fail|crit): (?!\S+HealthCheckService)"))];
        Assert.True(errors.Length == 0, string.Join('\n', errors));
    }

    private async Task FoundAsync()
    {
        nodes.Configure();
        await nodes.StartAsync(nodes.All);
        foreach (int node in nodes.All)
        {
            string expected = Published.RuntimeIdentifierOf(nodes.PlatformOf(node)) is { } runtime
                ? $"{runtime} .NET {Environment.Version.Major}"
                : $"linux-x64 .NET {Version.Parse(NextRuntime.Version).Major}";
            Assert.Equal(expected, (await nodes.SendAsync(node, "GET", "/platform")).Body);
            Assert.Equal(nodes.UsesTls ? "akka.ssl.tcp" : "akka.tcp", (await nodes.SendAsync(node, "GET", "/protocol")).Body);
        }

        await _customers.OpenAsync(1);
        await nodes.SendAsync(1, "PUT", $"/store/products/secret/{SecretOfRow}");
        await nodes.SendAsync(1, "PUT", $"/shops/{DeletedShop}/products/secret/{SecretOfShop}");
        foreach (int node in nodes.All)
        {
            await _customers.WriteAsync(node);
        }

        ProcessResult status = await nodes.ToolAsync(1, "status", "--config", "ops.json", "--timeout", $"{Limit.TotalSeconds}");
        IEnumerable<JsonNode> stores = status.Lines.Select(line => JsonNode.Parse(line)!).Where(line => $"{line["stream"]}" == "store");
        Assert.Equal(nodes.All, stores.Select(member => (int)member["node_id"]!).Order());
    }

    private async Task KillAndCatchUpAsync()
    {
        foreach (int victim in OnePerPlatform)
        {
            await nodes.OperateAsync(victim, "transfer", "--stream", "store", "--to", $"{victim}");
            Member[] held = await UntilAsync(victim, members => members.Any(member => member is { Name: "store", Role: "Leader" }));
            Assert.Contains(held, member => member.Name.StartsWith($"{Catalog}/", StringComparison.Ordinal));

            int before = _customers.Rounds;
            Task writing = _customers.WriteAsync((victim % nodes.All.Length) + 1, rounds: 25);
            await Poll.UntilAsync(() => _customers.Rounds > before || writing.IsCompleted, Limit);
            await nodes.KillAsync(victim);
            Assert.False(writing.IsCompleted, $"The writes ended before the kill. {writing.Exception}");
            await writing;

            await nodes.StartAsync(victim);
            foreach (Member member in held.Where(member => member.Name != Catalog))
            {
                Regex installed = new($@"Stream {Regex.Escape(member.Name)} node {victim}: the leader's snapshot up to \d+ is installed");
                await Poll.UntilAsync(() => installed.IsMatch(nodes[victim].Output), Limit, $"node {victim} logs {installed}");
            }

            nodes.Note($"Node {victim} ({nodes.PlatformOf(victim)}) was killed, and has caught up by {held.Length - 1} snapshots");
        }
    }

    // The members' own comparison: equal digests of everything written so far, whichever platform has computed them.
    private async Task CompareStatesAsync()
    {
        Dictionary<string, long> written = (await Task.WhenAll(nodes.All.Select(nodes.MembersAsync)))
            .SelectMany(members => members)
            .Where(member => member.Name != Catalog)
            .GroupBy(member => member.Name)
            .ToDictionary(stream => stream.Key, stream => stream.Max(member => member.Applied));
        await _customers.WriteAsync(1);
        foreach (int node in nodes.All)
        {
            await UntilAsync(node, members => members.All(member => member.Verified >= written.GetValueOrDefault(member.Name)));
        }
    }

    private async Task DeleteShopAsync()
    {
        Assert.Equal(3, nodes.All.Count(node => FilesWith(node, SecretOfShop).Any(IsDatabase)));

        await _customers.DeleteShopAsync(2, DeletedShop);

        foreach (int node in nodes.All)
        {
            await UntilAsync(node, members => members.All(member => member.Name != $"{Catalog}/{DeletedShop}"));
            Assert.DoesNotContain(FilesWith(node, SecretOfShop), IsDatabase);
        }

        static bool IsDatabase(string file) => Path.GetFileName(file).StartsWith("state.db", StringComparison.Ordinal);
    }

    private async Task CorrectAsync()
    {
        const string Delete = "DELETE FROM products WHERE sku = 'secret'; DELETE FROM names WHERE sku = 'secret'";
        foreach (int node in OnePerPlatform)
        {
            ProcessResult query = await nodes.OperateAsync(node, "sql", "--stream", "store", "SELECT name FROM products ORDER BY sku");
            Assert.Equal([SecretOfRow, "Darjeeling"], JsonNode.Parse(query.Output)!.AsArray().Select(row => $"{row!["name"]}"));
        }

        await nodes.OperateAsync(1, "sql", "--stream", "store", Delete, "--confirm", "change 2 rows in store");

        foreach (int node in nodes.All)
        {
            Assert.Equal("tea", $"{Assert.Single(await nodes.GetAsync<JsonArray>(node, "/store/products"))!["sku"]}");
        }
    }

    private async Task PurgeAsync()
    {
        Assert.All(nodes.All, node => Assert.NotEmpty(FilesWith(node, SecretOfRow)));

        await nodes.OperateAsync(1, "purge", "--confirm", "purge deleted data");

        Assert.Empty(nodes.All.SelectMany(node => FilesWith(node, SecretOfRow).Concat(FilesWith(node, SecretOfShop))));
        await _customers.WriteAsync(1);
    }

    // In a mixed cluster, the first platform's tool writes the file, and every platform restores it.
    private async Task RestoreAsync()
    {
        string answers = await _customers.CheckAsync();
        await nodes.OperateAsync(1, "backup", "--all-streams", "--out", BackupOn(1));

        await Task.WhenAll(nodes.All.Select(StopAsync));
        await Task.WhenAll(nodes.All.Select(node =>
        {
            Directory.Delete(nodes.DataOf(node), recursive: true);
            return nodes.ToolAsync(node, "restore", "--from", BackupOn(node), "--config", "appsettings.json", "--as", "production");
        }));
        await nodes.StartAsync(nodes.All);

        Assert.Equal(answers, await _customers.CheckAsync());
        foreach (int node in nodes.All)
        {
            await _customers.WriteAsync(node);
        }
    }

    // Windows has no SIGTERM.
    private async Task StopAsync(int node)
    {
        if (nodes.PlatformOf(node) == Platform.Windows)
        {
            await nodes.KillAsync(node);
        }
        else
        {
            (await nodes[node].TerminateAsync()).MustBe(0);
        }
    }

    private string BackupOn(int node) => Machine.PathOn(nodes.PlatformOf(node), nodes.Folder.File("service.backup"));

    private string[] FilesWith(int node, string text) => ByteSearch.FilesWith(nodes.DataOf(node), text);

    private Task<Member[]> UntilAsync(
        int node, Func<Member[], bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Poll.UntilAsync(() => nodes.MembersAsync(node), condition, Limit, $"on node {node}, {what}");
}
