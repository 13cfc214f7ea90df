using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.AspNetCore.Mvc;
using RaftActors;
using RaftActors.Hosting;
using RaftActors.Persistence;
using Shop;
using System.Collections.Concurrent;
using System.Text.Json;

// The assembly must be named Shop: Akka.Persistence stores that name with the wallets' events.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("shop", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<Store>("store")
    .WithRaftPersistence(journalBuilder: journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(Earned)])));
builder.Services.AddRaftStream<IStoreCommand>("store").AddHealthChecks();
builder.Services.AddRaftReader<Mailer>("store", "mail");

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPost("/products", (Stock stock, RaftStream<IStoreCommand> store) => store.ProposeAsync(stock));
app.MapGet("/products", (string? search, RaftStream<IStoreCommand> store) => store.QueryAsync(new Products(search)));
app.MapPost("/orders", (Place place, [FromHeader(Name = "Idempotency-Key")] string key, RaftStream<IStoreCommand> store) => store.ProposeOnceAsync(key, place));
app.MapPost("/orders/{id}/pay", async (long id, RaftStream<IStoreCommand> store) => { await store.ProposeAsync(new Pay(id)); });
app.MapPost("/notes", async (Annotate note, RaftStream<IStoreCommand> store) => { await store.ProposeAsync(note); });
app.MapGet("/orders", (RaftStream<IStoreCommand> store) => store.QueryAsync(new Orders()));
app.MapGet("/mail", () => Mailer.Sent);
app.MapGet("/wallets/{customer}", (string customer, ActorSystem system) => Ask(system, customer, "read"));
app.MapPost("/wallets/{customer}/archive", (string customer, ActorSystem system) => Ask(system, customer, "archive"));
app.MapPost("/wallets/{customer}/{points:int}", (string customer, int points, ActorSystem system) => Ask(system, customer, new Earned(points)));
app.MapGet("/wallets", async (ActorSystem system) => (await All(system, Journal(system).CurrentPersistenceIds())).Order(StringComparer.Ordinal));
app.MapGet("/tags/{tag}", async (string tag, ActorSystem system) => (await All(system, Journal(system).CurrentEventsByTag(tag, Offset.NoOffset())))
    .Select(e => new { Offset = ((Sequence)e.Offset).Value, e.PersistenceId, e.SequenceNr, e.Timestamp, ((Earned)e.Event).Points }));
app.MapRaftHealthChecks("/health");
app.Run();

static Task<Balance> Ask(ActorSystem system, string customer, object message) =>
    system.ActorOf(Props.Create(() => new Wallet(customer))).Ask<Balance>(message, TimeSpan.FromSeconds(30));
static RaftReadJournal Journal(ActorSystem system) => system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier);
static async Task<IEnumerable<T>> All<T>(ActorSystem system, Source<T, Akka.NotUsed> source) => await source.RunWith(Sink.Seq<T>(), system.Materializer());

/// <summary>The outbox. While a file "mail-down" exists, it falls behind.</summary>
public sealed class Mailer : IRaftReader<IStoreCommand>
{
    public static readonly ConcurrentQueue<string> Sent = new();

    public Task ReadAsync(AppliedCommand<IStoreCommand> applied, LeaderContext leader, CancellationToken cancellationToken)
    {
        if (File.Exists("mail-down"))
        {
            throw new IOException("The mail server is down.");
        }

        foreach (object e in applied.Events)
        {
            Sent.Enqueue(e.GetType().Name + JsonSerializer.Serialize(e));
        }

        return Task.CompletedTask;
    }
}
