using System.Text.Json.Serialization;
using Akka.Hosting;
using Jobs;
using Microsoft.AspNetCore.Mvc;
using RaftActors.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("jobs", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")));
builder.Services.AddRaftCatalog<JobQueue, IQueueCommand>("queues");
builder.Services.AddRaftReader<DeadLetterOutbox>("queues", "outbox");

// A body with a missing or null field gets status 400, and never becomes a command.
builder.Services.ConfigureHttpJsonOptions(json =>
{
    json.SerializerOptions.RespectRequiredConstructorParameters = true;
    json.SerializerOptions.RespectNullableAnnotations = true;
    json.SerializerOptions.Converters.Add(new JsonStringEnumConverter());
});

WebApplication app = builder.Build();
RaftCatalog<IQueueCommand> queues = app.Services.GetRequiredService<RaftCatalog<IQueueCommand>>();
app.UseRaftProblemDetails();
app.MapGet("/q", async () => (await queues.ListAsync()).Select(queue => queue.Name));
app.MapPut("/q/{tenant}", async (string tenant) => (await queues.CreateAsync(tenant)).Name);
app.MapDelete("/q/{tenant}", (string tenant) => queues.DeleteAsync(tenant));
app.MapGet("/q/{tenant}", async (string tenant) => await (await queues.GetAsync(tenant)).QueryAsync(new GetStats()));
app.MapGet("/q/{tenant}/jobs", async (string tenant, JobState? state) =>
    await (await queues.GetAsync(tenant)).QueryAsync(new GetJobs(state)));
app.MapPost("/q/{tenant}/jobs", async (string tenant, [FromHeader(Name = "Idempotency-Key")] string key, Enqueue job) =>
    await (await queues.GetAsync(tenant)).ProposeOnceAsync(key, job));
app.MapPost("/q/{tenant}/lease", LeaseAsync);
app.MapPost("/q/{tenant}/jobs/{id}/ack", async (string tenant, long id, string token) =>
{
    await (await queues.GetAsync(tenant)).ProposeOnceAsync($"ack/{id}/{token}", new Ack(id, token));
});
app.MapPost("/q/{tenant}/jobs/{id}/nack", async (string tenant, long id, string token, string error) =>
    await (await queues.GetAsync(tenant)).ProposeAsync(new Nack(id, token, error)));
app.MapPost("/q/{tenant}/jobs/{id}/redrive", async (string tenant, long id) =>
    await (await queues.GetAsync(tenant)).ProposeAsync(new Redrive(id)));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.Run();

async Task<IResult> LeaseAsync(string tenant, string worker, CancellationToken aborted, int seconds = 30, int wait = 0)
{
    CatalogStream<IQueueCommand> queue = await queues.GetAsync(tenant, aborted);
    using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(aborted);
    limit.CancelAfter(TimeSpan.FromSeconds(Math.Clamp(wait, 0, 300)));
    try
    {
        // The lease itself is not cancelled, or its job would be lost until it expires.
        Job? job;
        while ((job = await queue.ProposeAsync(new Lease(worker, seconds), CancellationToken.None)) is null)
        {
            await queue.WaitForAsync(new CountReady(), ready => ready > 0, limit.Token);
        }

        return Results.Ok(job);
    }
    catch (OperationCanceledException) when (limit.IsCancellationRequested)
    {
        return Results.NoContent();
    }
}
