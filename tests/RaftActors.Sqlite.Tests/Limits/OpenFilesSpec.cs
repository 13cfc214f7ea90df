using System.Net;
using RaftActors.Hosting.Tests.Health;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Limits;

/// <summary>Many tenants in processes with a limit on open files.</summary>
[Trait("Tier", "Extended")]
[Collection(Alone.Name)]
public sealed class OpenFilesSpec(ITestOutputHelper output) : IDisposable
{
    private readonly WebProcesses _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [PrlimitFact]
    public async Task Tenants_beyond_the_limit_must_be_refused_and_the_others_must_survive_a_restart()
    {
        // The node that is asked has descriptors to spare.
        await StartAsync(8192, 1024, 1024, 1024);
        WebReply[] replies = new WebReply[150];
        await ForEachAsync(Enumerable.Range(0, replies.Length), async n => replies[n] = await CreateAsync(n));
        int[] created = [.. Enumerable.Range(0, replies.Length).Where(n => replies[n].IsSuccess)];
        Assert.InRange(created.Length, 40, replies.Length - 1);
        await _nodes.LoggedAsync(1, "ulimit -n");
        await ForEachAsync(created, SellAsync);
        _nodes.Note($"{created.Length} tenants: {await UsageAsync(2)}");

        await _nodes.KillAsync(1, 2, 3, 4);
        await StartAsync(8192, 1024, 1024, 1024);
        await ForEachAsync(created, HasSoldAsync);
        await ForEachAsync(created[..20], n => _nodes.SendAsync(2, HttpMethod.Delete, $"/shops/{n}"));
        await _nodes.SendAsync(3, HttpMethod.Put, "/shops/new");
    }

    [PrlimitFact]
    public async Task Thousand_idle_tenants_must_run_and_a_restart_with_a_low_limit_must_serve_those_that_fit()
    {
        int[] all = [.. Enumerable.Range(0, 1000)];
        await StartAsync(8192);
        ShopProgram.Usage empty = await UsageAsync(1);
        await ForEachAsync(all, async n =>
        {
            Assert.True((await CreateAsync(n)).IsSuccess);
            await SellAsync(n);
        });
        ShopProgram.Usage full = await Poll.UntilAsync(() => UsageAsync(1), usage => usage.Threads < empty.Threads + 30);
        _nodes.Note($"no tenant: {empty}; {all.Length} tenants: {full}");
        Assert.InRange(full.Files - empty.Files, 0, (7 * all.Length) + 100);

        await _nodes.KillAsync(1);
        await StartAsync(1024);
        await _nodes.LoggedAsync(1, "ulimit -n");
        await _nodes.SendAsync(1, HttpMethod.Post, "/main");
        await _nodes.GetAsync(1, "/health/live");
        int[] running = await RunningAsync();
        _nodes.Note($"{running.Length} tenants run: {await UsageAsync(1)}");
        Assert.InRange(running.Length, 40, 120);
        await ForEachAsync(running, HasSoldAsync);
        Assert.False((await CreateAsync(all.Length)).IsSuccess);
        WebReply? waiting = await _nodes.TrySendAsync(1, HttpMethod.Get, $"/shops/{all.Except(running).Last()}");
        Assert.Contains(waiting!.Status, (HttpStatusCode[])[HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK]);

        // Replicas that wait take the descriptors of deleted ones.
        await ForEachAsync(running[..30], n => _nodes.SendAsync(1, HttpMethod.Delete, $"/shops/{n}"));
        await Poll.UntilAsync(RunningAsync, now => now.Except(running).Count() >= 10);

        await _nodes.KillAsync(1);
        _nodes.Note("restarting");
        await StartAsync(8192);
        await ForEachAsync(all.Except(running[..30]), HasSoldAsync);
        _nodes.Note($"all have answered: {await UsageAsync(1)}");
    }

    private static Task ForEachAsync(IEnumerable<int> tenants, Func<int, Task> call) =>
        Parallel.ForEachAsync(tenants, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (n, _) => await call(n));

    private Task<WebReply[]> StartAsync(params int[] limits) => Task.WhenAll(Enumerable.Range(1, limits.Length).Select(node =>
    {
        TestProgram shop = _nodes.Application(node, ShopProgram.Assembly, _nodes.RaftArguments(node, Enumerable.Range(1, limits.Length)));
        _nodes.Start(node, new TestProgram([PrlimitFactAttribute.Program, $"--nofile={limits[node - 1]}", .. shop.Words]));
        return _nodes.GetAsync(node, "/health/ready");
    }));

    private Task<WebReply> CreateAsync(int tenant) => _nodes.SendAsync(1, HttpMethod.Put, $"/shops/{tenant}", reply => reply.IsSuccess
        || (reply.Status == HttpStatusCode.ServiceUnavailable && reply.Body.Contains("too-many-open-files", StringComparison.Ordinal)));

    private async Task SellAsync(int tenant) =>
        Assert.Equal(1, (await _nodes.TrySendAsync(1, HttpMethod.Post, $"/shops/{tenant}"))!.As<long>());

    private async Task HasSoldAsync(int tenant) => Assert.Equal(1, await _nodes.TotalAsync(1, $"/shops/{tenant}"));

    private async Task<int[]> RunningAsync() => (await _nodes.GetAsync(1, "/running")).As<int[]>();

    private async Task<ShopProgram.Usage> UsageAsync(int node) => (await _nodes.GetAsync(node, "/usage")).As<ShopProgram.Usage>();
}
