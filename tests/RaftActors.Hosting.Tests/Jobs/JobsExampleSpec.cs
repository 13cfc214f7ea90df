using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Jobs;

/// <summary>examples/StateMachines/Jobs as three processes, used through HTTP.</summary>
[Trait("Tier", "Extended")]
public sealed class JobsExampleSpec(ITestOutputHelper output)
{
    private static readonly int[] Nodes = [1, 2, 3];

    [Fact]
    public async Task Long_poll_must_get_a_job_and_its_dead_letter_must_be_published_although_all_nodes_are_killed()
    {
        using WebProcesses web = new(output);
        string outbox = web.Folder.File("outbox");
        await StartAsync();
        await web.SendAsync(1, HttpMethod.Put, "/q/acme");
        await web.SendAsync(2, HttpMethod.Get, "/q/nobody", reply => reply.Status == HttpStatusCode.NotFound);
        await web.SendAsync(2, HttpMethod.Post, "/q/acme/lease?worker=w", reply => reply.Status == HttpStatusCode.NoContent);

        // A lease whose outcome was unknown makes the job a dead letter too, when it expires.
        Task<WebReply?> leasing = web.TrySendAsync(2, HttpMethod.Post, "/q/acme/lease?worker=w&wait=80&seconds=1");
        Assert.Equal(HttpStatusCode.BadRequest, await EnqueueAsync(new { maxAttempts = 1 }));
        Assert.Equal(HttpStatusCode.BadRequest, await EnqueueAsync(new { payload = (string?)null }));
        await Poll.UntilAsync(async () => await EnqueueAsync(new { payload = "hello", maxAttempts = 1 }) == HttpStatusCode.OK);
        Assert.Equal("hello", (string?)JsonNode.Parse((await leasing)!.Body)!["payload"]);
        await web.GetAsync(1, "/q/acme", "\"dead\":1");
        await web.SendAsync(1, HttpMethod.Post, "/q/acme/jobs/1/ack?token=late", r => r.Status == HttpStatusCode.UnprocessableEntity);

        // The outbox has failed so far, for lack of its folder.
        await web.KillAsync(Nodes);
        Directory.CreateDirectory(outbox);
        await StartAsync();
        await Poll.UntilAsync(() => Directory.GetFiles(outbox).Any(file => File.ReadAllText(file).Contains("lease expired")));

        async Task<HttpStatusCode> EnqueueAsync(object job)
        {
            using HttpRequestMessage request = new(HttpMethod.Post, web.UrlOf(3, "/q/acme/jobs"));
            request.Headers.Add("Idempotency-Key", "k1");
            request.Content = JsonContent.Create(job);
            using HttpResponseMessage response = await web.Http.SendAsync(request);
            return response.StatusCode;
        }

        Task StartAsync()
        {
            string program = Path.Combine(AppContext.BaseDirectory, "Jobs.dll");
            foreach (int node in Nodes)
            {
                web.Start(node, web.Application(node, program, [$"--Outbox={outbox}", .. web.RaftArguments(node, Nodes)]));
            }

            return Task.WhenAll(Nodes.Select(node => web.GetAsync(node, "/health/ready")));
        }
    }
}
