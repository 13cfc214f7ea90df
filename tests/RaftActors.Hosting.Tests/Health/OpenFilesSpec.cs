using System.Globalization;
using System.Net;
using RaftActors.Hosting.Tests.Operations;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The README's counter, as a process that cannot open any file for a while.</summary>
[Trait("Tier", "Full")]
public sealed class OpenFilesSpec
{
    [PrlimitFact]
    public async Task Lack_of_file_descriptors_at_a_segment_switch_must_heal_without_a_restart()
    {
        using TemporaryFolder folder = new();
        int port = FreePort.Next();
        using Child counter = Programs.StartCounter(folder.Path, FreePort.Next(), port, "raft-actors.journal.wal.segment-size = 64k");
        using HttpClient client = new() { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        await counter.PrintsAsync("Now listening");

        // The connection stays open, and the web server has loaded what it needs.
        await Wait.UntilAsync(async () => await ProbeAsync("ready") == HttpStatusCode.OK);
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
        await Wait.UntilAsync(async () => await ProbeAsync("ready") == HttpStatusCode.ServiceUnavailable);

        await PrlimitAsync($"--nofile={limit}:");
        await Wait.UntilAsync(async () => await ProbeAsync("ready") == HttpStatusCode.OK);
        Assert.Equal(acknowledged + 1, await TryAddAsync());

        async Task<string> PrlimitAsync(params string[] arguments) =>
            (await Child.RunAsync(folder.Path, [PrlimitFactAttribute.Program, $"--pid={counter.Id}", .. arguments])).MustBe(0).Output;

        async Task<HttpStatusCode> ProbeAsync(string check)
        {
            using HttpResponseMessage answer = await client.GetAsync($"/health/{check}");
            return answer.StatusCode;
        }

        async Task<long?> TryAddAsync()
        {
            using HttpResponseMessage answer = await client.PostAsync("/add/1", null);
            return answer.IsSuccessStatusCode ? long.Parse(await answer.Content.ReadAsStringAsync(), CultureInfo.InvariantCulture) : null;
        }
    }
}
