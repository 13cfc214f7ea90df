using System.Net;
using RaftActors.Journal.Tests;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Limits;

/// <summary>Three processes with default settings, each on a small file system of its own.</summary>
[Trait("Tier", "Extended")]
[Collection(Alone.Name)]
public sealed class FullDisksSpec(ITestOutputHelper output) : IDisposable
{
    private const string NodeIsFull = "refuse writes, because the disk is full";

    private static readonly int[] All = [1, 2, 3];

    private readonly WebProcesses _nodes = new(output);
    private readonly SmallDisk[] _disks = [.. All.Select(_ => new SmallDisk(200 << 10))];

    public void Dispose()
    {
        _nodes.Dispose();
        Array.ForEach(_disks, disk => disk.Dispose());
    }

    [SmallDiskFact]
    public async Task Tenant_that_outgrows_the_disks_must_stop_backups_and_then_writes_until_it_is_deleted()
    {
        await StartAsync();
        await _nodes.SendAsync(1, HttpMethod.Put, "/shops/big");
        long sold = 0;
        while (sold < 320)
        {
            sold = (await _nodes.SendAsync(1, HttpMethod.Post, "/shops/big?kib=256")).As<long>();
        }

        await ServesReadsAsync("/shops/big", sold);
        int linesBefore = _nodes.Lines.Count();
        WebReply backup = await SendAsync(1, HttpMethod.Post, $"/backup?file={_nodes.Folder.File("backup")}");
        _nodes.Note(backup.Body);
        Assert.Contains("the copy needs", backup.Body, StringComparison.Ordinal);
        Assert.DoesNotContain(_nodes.Lines.Skip(linesBefore), line => line.Contains(NodeIsFull, StringComparison.Ordinal));

        // A refusal may pass, because it makes the members compact their logs.
        for (int refusals = 0; refusals < 10;)
        {
            WebReply reply = await SendAsync(1, HttpMethod.Post, "/shops/big?kib=256");
            Assert.True(reply.IsSuccess || reply.Status == HttpStatusCode.ServiceUnavailable, reply.Body);
            (sold, refusals) = reply.IsSuccess ? (reply.As<long>(), 0) : (sold, refusals + (IsDiskFull(reply) ? 1 : 0));
            await Task.Delay(refusals * 20);
        }

        _nodes.Note($"full at {sold / 4} MiB");
        await _nodes.LoggedAsync(1, "disk space is low");

        // The leader of an idle stream notices its full disk with its next message, and may then hand over.
        await SettleAsync(0);
        await ServesReadsAsync("/shops/big", sold);
        await _nodes.SendAsync(2, HttpMethod.Delete, "/shops/big");
        await _nodes.SendAsync(3, HttpMethod.Post, "/main");

        // The file of a backup needs space too.
        using SmallDisk tiny = new(64);
        await _nodes.SendAsync(3, HttpMethod.Post, "/main?kib=128");
        backup = await SendAsync(1, HttpMethod.Post, $"/backup?file={tiny.Path}/backup");
        Assert.Contains($"the disk is full: {tiny.Path}", backup.Body, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(tiny.Path));
    }

    [SmallDiskFact]
    public async Task Disks_that_another_program_fills_must_serve_reads_also_after_a_restart()
    {
        await StartAsync();
        await Poll.UntilAsync(() => _disks.All(disk => File.Exists(Path.Combine(disk.Path, "log", "reserve.tmp"))));
        await _nodes.SendAsync(1, HttpMethod.Post, "/main");
        Array.ForEach(_disks, disk => disk.Fill());
        await Task.WhenAll(All.Select(node => _nodes.LoggedAsync(node, NodeIsFull)));
        await _nodes.SendAsync(1, HttpMethod.Post, "/main", IsDiskFull);
        await _nodes.SendAsync(2, HttpMethod.Put, "/shops/new", IsDiskFull);
        long sold = await _nodes.TotalAsync(1, "/main");

        // The entry of a new leader may reach a member before its node has freed the reserve. That member restarts, on the full disk.
        await SettleAsync(sold);
        await ServesReadsAsync("/main", sold);

        await _nodes.KillAsync(All);
        await StartAsync();
        await ServesReadsAsync("/main", sold);

        // The others go on, and write more than the last one has space for.
        Array.ForEach(_disks[..2], disk => disk.Free());
        for (int i = 0; i < 280; i++)
        {
            sold = (await _nodes.SendAsync(1, HttpMethod.Post, "/main?kib=128")).As<long>();
        }

        await _nodes.SendAsync(3, HttpMethod.Get, "/health/ready", reply => !reply.IsSuccess);
        for (int i = 0; i < 30; i++)
        {
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await SendAsync(3, HttpMethod.Get, "/main")).Status);
            Assert.False((await SendAsync(3, HttpMethod.Get, "/health/ready")).IsSuccess);
            Assert.True((await SendAsync(3, HttpMethod.Get, "/health/live")).IsSuccess);
            await Task.Delay(100);
        }

        _disks[2].Free();
        Assert.Equal(sold, await _nodes.TotalAsync(3, "/main"));
    }

    private static bool IsDiskFull(WebReply reply) =>
        reply.Status == HttpStatusCode.ServiceUnavailable && reply.Body.Contains("urn:raftactors:disk-full", StringComparison.Ordinal);

    private Task<WebReply[]> StartAsync() => Task.WhenAll(All.Select(node =>
    {
        string[] arguments = [.. _nodes.RaftArguments(node, All), $"--Raft:DataPath={_disks[node - 1].Path}"];
        _nodes.Start(node, _nodes.Application(node, ShopProgram.Assembly, arguments));
        return _nodes.GetAsync(node, "/health/ready");
    }));

    private async Task<WebReply> SendAsync(int node, HttpMethod method, string path) =>
        Assert.IsType<WebReply>(await _nodes.TrySendAsync(node, method, path));

    private async Task SettleAsync(long soldInMain)
    {
        foreach (int node in All)
        {
            Assert.Equal(soldInMain, await _nodes.TotalAsync(node, "/main"));
            await _nodes.GetAsync(node, "/health/ready");
        }
    }

    private async Task ServesReadsAsync(string path, long acknowledged)
    {
        foreach (int node in Enumerable.Repeat(All, 20).SelectMany(nodes => nodes))
        {
            Assert.InRange((await SendAsync(node, HttpMethod.Get, path)).As<long>(), acknowledged, acknowledged + 1);
            WebReply ready = await SendAsync(node, HttpMethod.Get, "/health/ready");
            Assert.True(ready.IsSuccess, ready.Body);
            await Task.Delay(50);
        }
    }
}
