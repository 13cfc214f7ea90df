using System.Net;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The README's counter, as a process that cannot open any file for a while.</summary>
public sealed class OpenFilesSpec(ITestOutputHelper output)
{
    [PrlimitFact]
    public async Task Lack_of_file_descriptors_at_a_segment_switch_must_heal_without_a_restart()
    {
        using WebProcesses servers = new(output);
        string[] arguments = [.. servers.RaftArguments(1, [1]), "--Raft:Hocon=raft-actors.journal.wal.segment-size = 64k"];

        // .NET aborts a process whose thread pool wants to grow while no file can be opened.
        TestProcess counter = servers.Start(1, servers.Application(1, "WebCounter.dll", arguments)
            .With("DOTNET_ThreadPool_ForceMaxWorkerThreads", "2")
            .With("DOTNET_ThreadPool_ThreadsToKeepAlive", "-1"));

        // The connection stays open, and the web server has loaded what it needs.
        await counter.UntilAsync(async () => await ProbeAsync("ready") == HttpStatusCode.OK);
        Assert.Equal(HttpStatusCode.OK, await ProbeAsync("live"));
        Assert.Equal(1, await TryAddAsync());

        string limit = await PrlimitAsync("--nofile", "--noheadings", "--output=SOFT");
        await PrlimitAsync("--nofile=3:");
        long acknowledged = 1;
        while (await TryAddAsync() is { } total)
        {
            Assert.InRange(total, ++acknowledged, 2000);
        }

        await counter.PrintsAsync("Too many open files");
        Assert.Equal(HttpStatusCode.OK, await ProbeAsync("live"));
        await counter.UntilAsync(async () => await ProbeAsync("ready") == HttpStatusCode.ServiceUnavailable);

        await PrlimitAsync($"--nofile={limit}:");
        await counter.UntilAsync(async () => await ProbeAsync("ready") == HttpStatusCode.OK);
        Assert.Equal(acknowledged + 1, await TryAddAsync());

        async Task<string> PrlimitAsync(params string[] arguments) =>
            (await new TestProgram([PrlimitFactAttribute.Program, $"--pid={counter.Id}", .. arguments]).RunAsync()).MustBe(0).Output.Trim();

        async Task<HttpStatusCode?> ProbeAsync(string check) => (await servers.TrySendAsync(1, HttpMethod.Get, $"/health/{check}"))?.Status;

        // Even a write that fails must be answered.
        async Task<long?> TryAddAsync() =>
            Assert.IsType<WebReply>(await servers.TrySendAsync(1, HttpMethod.Post, "/add/1")) is { IsSuccess: true } reply
                ? reply.As<long>()
                : null;
    }
}
