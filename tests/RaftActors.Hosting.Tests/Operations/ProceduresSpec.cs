using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;
using static RaftActors.Hosting.Tests.Operations.Datacenter;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>
/// The procedures of docs/operations on separate hosts. The operator and one client are behind NAT in the
/// office; from outside, they have only a port that is forwarded to node 1.
/// </summary>
[Collection(Alone.Name)]
public sealed class ProceduresSpec(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Forwarded = $"--node {Datacenter.ForwardedPort}";

    private readonly Shop _shop = new();
    private TestProcess[] _clients = [];
    private long _acknowledged;
    private (long Least, long Most) _backedUp;

    public Task InitializeAsync() => _shop.BuildAsync();

    public async Task DisposeAsync()
    {
        output.WriteLine(_shop.Logs);
        await _shop.DisposeAsync();
    }

    [NamespacesFact]
    public async Task Clients_and_the_tool_must_work_from_other_hosts_and_lose_no_write()
    {
        await FoundAsync();
        await WhileWritingAsync(StatusAsync, TransferAsync, GrowAsync);

        NoNodeMustHaveLoggedAnError();
    }

    [NamespacesFact]
    [Trait("Tier", "Extended")]
    public async Task Procedures_of_the_manual_must_work_from_other_hosts_and_lose_no_write()
    {
        await FoundAsync();
        await WhileWritingAsync(StatusAsync, TransferAsync, SnapshotAsync);
        await ReadOnlyAsync();
        await WhileWritingAsync(GrowAsync, ShrinkAsync, ReplaceAsync, MoveAsync);
        _clients[0] = await _shop.StartClientAsync(Office, 4, [.. _shop.ServerOf.Keys.Select(_shop.AddressOf)]);
        await WhileWritingAsync(RestartOneByOneAsync, BackUpAsync);
        await RecoverAsync();
        await RestoreAsync();

        NoNodeMustHaveLoggedAnError();
    }

    private void NoNodeMustHaveLoggedAnError() =>
        Assert.All(_shop.NodeLines, line => Assert.False(Regex.IsMatch(line, "Unsafe remoting| fail: | crit: "), line));

    private async Task FoundAsync()
    {
        _clients =
        [
            await _shop.StartClientAsync(Office, 3, _shop.AddressOf(1), _shop.AddressOf(2), _shop.AddressOf(3)),
            await _shop.StartClientAsync(Outside, 3, Datacenter.ForwardedPort),
        ];
        await Task.WhenAll(_shop.ServerOf.Keys.Select(node => _shop.StartAsync(node)));
        await _shop.ReadyAsync(1, 2, 3);
        Assert.Equal("1", await _shop[3].AskAsync("add orders"));
    }

    private async Task StatusAsync()
    {
        ProcessResult all = (await _shop.ToolAsync(Office, "status")).MustBe(0);
        Assert.Equal(
            ["orders 1", "orders 2", "orders 3", "stock 1", "stock 2", "stock 3"],
            all.Lines.Select(line => JsonNode.Parse(line)!).Select(s => $"{s["stream"]} {s["node_id"]}").Order());
        (await _shop.ToolAsync(Outside, $"status --nodes {Datacenter.ForwardedPort}", "web")).MustBe(1, "lacks the role operator");
    }

    private async Task TransferAsync()
    {
        // The second goes through a follower, and the leader's address is out of the tool's reach.
        foreach (int node in (int[])[3, 2])
        {
            (await _shop.ToolAsync(Outside, $"transfer {Forwarded} --stream stock --to {node}")).MustBe(0);
            await Poll.UntilAsync(() => _shop.StatusAsync(node), s => (string?)s["role"] == "leader");
        }
    }

    private async Task SnapshotAsync()
    {
        Assert.Equal(0, (long)(await _shop.StatusAsync(1))["snapshot_index"]!);
        (await _shop.ToolAsync(Outside, $"snapshot {Forwarded} --stream stock")).MustBe(0);
        await Poll.UntilAsync(() => _shop.StatusAsync(1), s => (long)s["snapshot_index"]! > 0);
    }

    private async Task ReadOnlyAsync()
    {
        int leader = (int)(await _shop.StatusAsync(1))["leader"]!;
        (await _shop.ToolAsync(Office, $"readonly on --node {_shop.AddressOf(leader)} --stream stock")).MustBe(0);
        Assert.Contains("read-only", await _shop[leader].AskAsync("add stock"), StringComparison.Ordinal);
        await TotalMustBeAcknowledgedAsync();
        (await _shop.ToolAsync(Office, $"readonly off --node {_shop.AddressOf(leader)} --stream stock")).MustBe(0);
    }

    private async Task GrowAsync()
    {
        _shop.ServerOf[4] = 4;
        await JoinAsync(4);
        await _shop.ReadyAsync(1, 2, 3, 4);
    }

    private async Task ShrinkAsync()
    {
        (await _shop.ToolAsync(Outside, $"members remove {Forwarded} --all-streams --id 2")).MustBe(0);
        await _shop.StopAsync(2);
        _shop.ServerOf.Remove(2);
        await _shop.ReadyAsync(1, 3, 4);
    }

    private async Task ReplaceAsync()
    {
        await _shop.PowerOffAsync(3);
        (await _shop.ToolAsync(Office, $"members remove --node {_shop.AddressOf(4)} --all-streams --id 3")).MustBe(0);
        _shop.Wipe(3);
        await JoinAsync(3);
        await _shop.ReadyAsync(1, 3, 4);
    }

    private async Task MoveAsync()
    {
        await _shop.StopAsync(3);
        _shop.ServerOf[3] = 13;
        await _shop.StartAsync(3);
        await _shop.ReadyAsync(1, 3, 4);
        await AddAsync(3);
    }

    // As for an upgrade. It also gives each node the corrected list.
    private async Task RestartOneByOneAsync()
    {
        foreach (int node in (int[])[1, 3, 4])
        {
            await _shop.StopAsync(node);
            await _shop.StartAsync(node);
            await _shop.ReadyAsync(1, 3, 4);
        }
    }

    private async Task BackUpAsync()
    {
        long before = Interlocked.Read(ref _acknowledged);
        (await _shop.ToolAsync(Outside, $"backup {Forwarded} --all-streams --out '{_shop.BackupFile}'")).MustBe(0);
        _backedUp = (before, Interlocked.Read(ref _acknowledged) + _clients.Length);
    }

    // On other servers, and with two members in place of three.
    private async Task RestoreAsync()
    {
        await Task.WhenAll(_shop.StopAsync(1), _shop.StopAsync(4));
        _shop.ServerOf = new() { [1] = 21, [2] = 22 };
        await Task.WhenAll(_shop.ServerOf.Keys.Select(async node =>
        {
            _shop.Wipe(node);
            (await _shop.ToolAsync(node, $"restore --from '{_shop.BackupFile}' --config appsettings.json --as production")).MustBe(0);
            await _shop.StartAsync(node);
        }));
        TestProcess client = await _shop.StartClientAsync(Office, 5, _shop.AddressOf(1), _shop.AddressOf(2));
        await _shop.ReadyAsync(1, 2);

        Assert.InRange(long.Parse(await client.AskAsync("add"), CultureInfo.InvariantCulture) - 1, _backedUp.Least, _backedUp.Most);
        Assert.Equal("1", await _shop[2].AskAsync("total orders"));
    }

    private async Task RecoverAsync()
    {
        // The survivor has every write, so that the total stays exact.
        Assert.Equal($"{_acknowledged}", await _shop[1].AskAsync("total stock"));
        await Task.WhenAll(_shop.PowerOffAsync(3), _shop.PowerOffAsync(4));
        foreach (string stream in (string[])[ShopProgram.Stock, ShopProgram.Orders])
        {
            string recover = $"recover --stream {stream} --survivor 1={Datacenter.ForwardedPort}";
            await Poll.UntilAsync(() => _shop.StatusAsync(1, stream), s => (int)s["leader"]! == 0);
            (await _shop.ToolAsync(Outside, recover)).MustBe(2, $"--confirm \"lose data in stream {stream}\"");
            (await _shop.ToolAsync(Outside, $"{recover} --confirm \"lose data in stream {stream}\"")).MustBe(0);
        }

        await _shop.ReadyAsync(1);
        Assert.Equal(1, (int)(await _shop.StatusAsync(1))["generation"]!);
        await WhileWritingAsync(TakeBackAsync);
    }

    private async Task TakeBackAsync()
    {
        _shop.Wipe(4);
        await JoinAsync(4);
        await _shop.ReadyAsync(1, 4);
        Assert.Equal("1", await _shop[4].AskAsync("total orders"));
    }

    private async Task JoinAsync(int node)
    {
        await _shop.StartAsync(node, join: true);
        await AddAsync(node);
    }

    private async Task AddAsync(int node) =>
        (await _shop.ToolAsync(Outside, $"members add {Forwarded} --all-streams --id {node} --address {_shop.AddressOf(node)}")).MustBe(0);

    /// <summary>Both clients keep writing through each procedure. Every write must be acknowledged, and applied exactly once.</summary>
    private async Task WhileWritingAsync(params Func<Task>[] procedures)
    {
        foreach (Func<Task> procedure in procedures)
        {
            long started = Stopwatch.GetTimestamp();
            Task running = procedure();
            Task<TimeSpan[]> writing = Task.WhenAll(_clients.Select(client => WriteAsync(client, running)));
            await Task.WhenAll(running, writing);
            await TotalMustBeAcknowledgedAsync();
            output.WriteLine(
                $"{DateTime.Now:HH:mm:ss} {procedure.Method.Name} took {Stopwatch.GetElapsedTime(started).TotalSeconds:0.0} s; "
                + $"slowest writes: {string.Join(", ", (await writing).Select(time => $"{time.TotalSeconds:0.0} s"))}");
        }
    }

    private async Task<TimeSpan> WriteAsync(TestProcess client, Task until)
    {
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(150));
        List<TimeSpan> times = [];
        do
        {
            long started = Stopwatch.GetTimestamp();
            string answer = await client.AskAsync("add");
            Assert.True(long.TryParse(answer, CultureInfo.InvariantCulture, out _), answer);
            Interlocked.Increment(ref _acknowledged);
            times.Add(Stopwatch.GetElapsedTime(started));
        }
        while (!until.IsCompleted && await pace.WaitForNextTickAsync());
        return times.Max();
    }

    private async Task TotalMustBeAcknowledgedAsync() => Assert.All(
        await Task.WhenAll(_clients.Select(client => client.AskAsync("total"))), total => Assert.Equal($"{_acknowledged}", total));
}
