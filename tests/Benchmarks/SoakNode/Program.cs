using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Microsoft.AspNetCore.Mvc;
using RaftActors;
using RaftActors.Hosting;
using RaftActors.Persistence;
using SoakNode;
using Books = RaftActors.Hosting.RaftCatalog<SoakNode.IBookCommand>;

// Tenants in SQLite and persistent actors, with the default settings. Both keep pages, which are lists of numbers.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("soak", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftPersistence()
    .WithActors((system, registry) => registry.Register<Accounts>(system.ActorOf(Props.Create<Accounts>(), "accounts"))));
builder.Services.AddRaftCatalog<Book, IBookCommand>("books");
builder.Services.AddRaftReader<Publisher>("books", "broker");
builder.Services.AddSingleton(new HttpClient { BaseAddress = new Uri(builder.Configuration["Broker"]!) }).AddHealthChecks();

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapRaftHealthChecks("/health");
app.MapGet("/members", async (ActorSystem system) => (await RaftStreams.Get(system).GetStatusAsync()).Select(member => new
{
    member.Name,
    Health = member.Health.ToString(),
    member.HealthReason,
    Applied = member.AppliedIndex.Value,
    Verified = member.VerifiedIndex.Value,
}));

// What has survived the latest full collection. Forcing one would hide what only a finalizer releases.
app.MapGet("/heap", () => new[] { GCKind.Background, GCKind.FullBlocking }.Select(GC.GetGCMemoryInfo).MaxBy(gc => gc.Index)!.PromotedBytes);

app.MapPut("/books/{name}", async (string name, Books books) => (await books.CreateAsync(name)).Name);
app.MapDelete("/books/{name}", (string name, Books books) => books.DeleteAsync(name));
app.MapPost("/books/{name}/{page}/{number}", async (
    string name, long page, long number, int bytes, int? timer, [FromHeader(Name = "Idempotency-Key")] string key, Books books) =>
    await (await books.GetAsync(name)).ProposeOnceAsync(key, Append.Of(page, number, bytes, timer)));
app.MapGet("/books/{name}/{page}", async (string name, long page, Books books) =>
    await (await books.GetAsync(name)).QueryAsync(new Read(page)));
app.MapDelete("/books/{name}/{page}", async (string name, long page, Books books) =>
    await (await books.GetAsync(name)).ProposeAsync(new Drop(page)));

app.MapPost("/accounts/{name}/{page}/{number}", (string name, long page, long number, int bytes) =>
    AskAsync(name, Append.Of(page, number, bytes)));
app.MapGet("/accounts/{name}/{page}", (string name, long page) => AskAsync(name, new Read(page)));
app.MapDelete("/accounts/{name}/{page}", (string name, long page) => AskAsync(name, new Drop(page)));
app.MapGet("/events", async (long after, ActorSystem system, HttpResponse response, CancellationToken aborted) =>
{
    await foreach (EventEnvelope envelope in system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
        .EventsByTag(Account.Tag, Offset.Sequence(after)).RunAsAsyncEnumerable(system.Materializer()).WithCancellation(aborted))
    {
        (Append append, int place) = (Account.Appended)envelope.Event;
        long number = Append.Checked(append.Number, append.Text);
        await response.WriteAsync($"{((Sequence)envelope.Offset).Value} {append.Page} {number} {place}\n", aborted);
    }
});
app.Run();

async Task<IResult> AskAsync(string name, object message)
{
    try
    {
        IActorRef accounts = app.Services.GetRequiredService<ActorRegistry>().Get<Accounts>();
        return Results.Ok(await accounts.Ask(new Accounts.Envelope(name, message), TimeSpan.FromSeconds(30)));
    }
    catch (AskTimeoutException e)
    {
        return Results.Problem(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
    }
}
