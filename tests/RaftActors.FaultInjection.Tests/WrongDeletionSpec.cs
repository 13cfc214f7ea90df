using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using RaftActors.FaultInjection.Tests.Upgrades;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests;

/// <summary>The backup guide with real processes and the tool, on the soak's service: a tenant in SQLite, and persistent actors.</summary>
public sealed class WrongDeletionSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly int[] All = [1, 2, 3];

    /// <summary>The pages that are deleted by mistake. An account that drops its only page deletes all its events.</summary>
    private static readonly string[] Precious = ["/books/shop/1", "/accounts/anna/1"];

    private static readonly string[] Busy = ["/books/shop/2", "/accounts/bob/2"];

    private readonly WebProcesses _nodes = new(output);
    private readonly HttpListener _broker = new();
    private readonly ConcurrentQueue<Write> _writes = new();

    private string Backups => _nodes.Folder.File("backups");

    [Fact]
    public async Task Cluster_that_has_lost_all_disks_is_restored_to_the_second_before_a_wrong_deletion()
    {
        _ = ServeBrokerAsync();
        Array.ForEach(All, WriteSettings);
        await StartAsync();
        await _nodes.SendAsync(1, HttpMethod.Put, "/books/shop");
        Task load = Task.WhenAll(Busy.Index().Select(page => LoadAsync(page.Index + 2, page.Item)));
        foreach ((string page, int number) in Precious.SelectMany(_ => Enumerable.Range(1, 3), (page, number) => (page, number)))
        {
            Assert.NotNull((await AppendAsync(1, page, number)).Acknowledged);
        }

        // The second before the deletion begins up to two seconds before it, and must find the load running.
        await Poll.UntilAsync(() => Busy.All(page => Acknowledged(page, DateTimeOffset.UtcNow).Count() >= 10));
        await Task.Delay(TimeSpan.FromSeconds(2.5));
        DateTimeOffset noticed = DateTimeOffset.UtcNow;
        foreach (string page in Precious)
        {
            Assert.Equal(3, (await _nodes.SendAsync(1, HttpMethod.Delete, page)).As<int>());
            Assert.Empty(await ReadAsync(2, page));
        }

        DateTimeOffset deleted = await FindDeletionAsync(noticed);
        await _nodes.KillAsync(All);
        await load;
        Array.ForEach(All, node => Directory.Delete(_nodes.DataOf(node), recursive: true));

        DateTimeOffset until = DateTimeOffset.FromUnixTimeSeconds(deleted.ToUnixTimeSeconds() - 1);
        DateTimeOffset promised = (await Task.WhenAll(All.Select(node => RestoreAsync(node, until)))).Distinct().Single();
        await StartAsync();

        foreach (string page in Precious)
        {
            long[] restored = await ReadAsync(3, page);
            Assert.Equal([1, 2, 3], restored);
        }

        foreach (string page in Busy)
        {
            long[] restored = await ReadAsync(1, page);
            long[] required = [.. Acknowledged(page, promised)];
            long[] later = [.. _writes.Where(write => write.Page == page && write.Began > until).Select(write => write.Number)];
            _nodes.Note($"{page}: {required.Length} writes before the moment, {later.Length} after it, {restored.Length} restored");
            Assert.NotEmpty(required);
            Assert.NotEmpty(later);
            Assert.Equal(required, restored.Where(required.Contains));
            Assert.Empty(restored.Intersect(later));
            Assert.NotNull((await AppendAsync(2, page, long.MaxValue)).Acknowledged);
        }
    }

    public void Dispose()
    {
        _nodes.Dispose();
        _broker.Close();
    }

    private static string Typed(DateTimeOffset time) => time.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    private static DateTimeOffset Parse(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);

    private static Task<ProcessResult> ToolAsync(params string[] arguments) =>
        TestProgram.Dotnet(Path.Combine(EarlierVersion.OutputOf("RaftActors.Node"), "RaftActors.Node.dll"), arguments).RunAsync();

    private string SettingsOf(int node) => Path.Combine(_nodes.FolderOf(node), "appsettings.json");

    private void WriteSettings(int node) => File.WriteAllText(SettingsOf(node), JsonSerializer.Serialize(new
    {
        Raft = new
        {
            NodeId = node,
            Nodes = All.ToDictionary(id => id, _nodes.AddressOf),
            DataPath = _nodes.DataOf(node),
            BackupPath = Backups,
            WaitForAllFounders = true,
        },
        Broker = _nodes.UrlOf(0),
    }));

    /// <summary>Accepts the events that the service publishes, until the listener is closed.</summary>
    private async Task ServeBrokerAsync()
    {
        _broker.Prefixes.Add(_nodes.UrlOf(0, "/"));
        _broker.Start();
        while (true)
        {
            (await _broker.GetContextAsync()).Response.Close();
        }
    }

    private async Task StartAsync()
    {
        string service = Path.Combine(EarlierVersion.OutputOf("../tests/Benchmarks/SoakNode"), "SoakNode.dll");
        Array.ForEach(All, node => _nodes.Start(node, _nodes.Application(node, service)));
        await Task.WhenAll(All.Select(node => _nodes.GetAsync(node, "/health/ready")));
        _nodes.Note("all nodes are ready");
    }

    private async Task LoadAsync(int node, string page)
    {
        for (long number = 1; !_nodes[node].HasExited; number++)
        {
            _writes.Enqueue(await AppendAsync(node, page, number));
            await Task.Delay(10);
        }
    }

    private async Task<Write> AppendAsync(int node, string page, long number)
    {
        DateTimeOffset began = DateTimeOffset.UtcNow;
        WebReply? reply = await _nodes.TrySendAsync(node, HttpMethod.Post, $"{page}/{number}?bytes=64", $"{page}/{number}");
        return new Write(page, number, began, reply is { IsSuccess: true } ? DateTimeOffset.UtcNow : null);
    }

    private async Task<long[]> ReadAsync(int node, string page) => (await _nodes.GetAsync(node, page)).As<long[]>();

    private IEnumerable<long> Acknowledged(string page, DateTimeOffset before) =>
        _writes.Where(write => write.Page == page && write.Acknowledged < before).Select(write => write.Number);

    /// <summary>Waits until the folder lists both deletions, and returns the time of the first.</summary>
    private async Task<DateTimeOffset> FindDeletionAsync(DateTimeOffset around)
    {
        string[] deletions = ["Drop {\"Page\":1}", "DeleteMessages 'anna' up to 4"];
        Listed[] commands = await Poll.UntilAsync(ListAsync, all => deletions.All(text => all.Any(one => one.Command.Contains(text))));
        Listed first = commands.First(one => one.Command.Contains(deletions[0]));
        _nodes.Note($"found {first}");
        Assert.Equal("books/shop", first.Stream);
        Assert.Contains(commands, one => one is { Stream: "raft-persistence", Command: var text } && text.Contains("Persist 'anna' 4"));
        return first.Time;

        async Task<Listed[]> ListAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            ProcessResult result = await ToolAsync("backup", "--list", Backups, "--around", Typed(around), "--seconds", "60");
            return [.. result.Lines.Select(line => JsonSerializer.Deserialize<Listed>(line, JsonSerializerOptions.Web)!)];
        }
    }

    /// <returns>The time up to which the tool promises every write. Only after an election is that before the moment.</returns>
    private async Task<DateTimeOffset> RestoreAsync(int node, DateTimeOffset until)
    {
        ProcessResult result = await ToolAsync(
            "restore", "--from", Backups, "--until", Typed(until), "--config", SettingsOf(node), "--as", "production");
        _nodes.Note(result.MustBe(0, "Nothing that was committed later is included.").Errors);
        return Regex.Matches(result.Errors, @"\d{4}-\d\d-\d\dT[\d:.]+Z").Min(time => Parse(time.Value));
    }

    /// <summary>An attempt to add a number to a page. Without an acknowledgement, its outcome is unknown.</summary>
    private sealed record Write(string Page, long Number, DateTimeOffset Began, DateTimeOffset? Acknowledged);

    private sealed record Listed(DateTimeOffset Time, string Stream, string Command);
}
