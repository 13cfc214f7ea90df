using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors;
using RaftActors.Hosting;
using RaftActors.Persistence;
using RaftApp;
using Shop;
using Shops = RaftActors.Hosting.RaftCatalog<Shop.IStoreCommand>;
using Stock = Shop.Stock;

// A state in memory, a state in SQLite, a catalog of tenants in SQLite, and persistent actors on the replicated journal.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("service", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<RaftApp.Stock>("stock")
    .WithRaftStream<Store>("store")
    .WithRaftPersistence(journalBuilder: journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(Earned)])));
builder.Services.AddRaftStream<IStockCommand>("stock").AddRaftStream<IStoreCommand>("store").AddHealthChecks();
builder.Services.AddRaftCatalog<Store, IStoreCommand>("shops");

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapRaftHealthChecks("/health");
app.MapGet("/platform", () => $"{RuntimeInformation.RuntimeIdentifier} .NET {Environment.Version.Major}");
app.MapGet("/protocol", (ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress.Protocol);
app.MapGet("/members", async (ActorSystem system) => (await RaftStreams.Get(system).GetStatusAsync()).Select(member => new
{
    Id = member.Stream.ToString(),
    member.Name,
    Role = member.Role.ToString(),
    Health = member.Health.ToString(),
    member.HealthReason,
    Applied = member.AppliedIndex.Value,
    Verified = member.VerifiedIndex.Value,
}));

app.MapPut("/stock/{key}", (string key, RaftStream<IStockCommand> stock) => stock.ProposeOnceAsync(key, new Change("apples", 1)));
app.MapGet("/stock", (RaftStream<IStockCommand> stock) => stock.QueryAsync(new CountOf("apples")));

app.MapPut("/store/products/{sku}/{name}", (string sku, string name, RaftStream<IStoreCommand> store) =>
    store.ProposeOnceAsync(sku, Delivery(sku, name)));
app.MapGet("/store/products", (string? search, RaftStream<IStoreCommand> store) => store.QueryAsync(new Products(search)));
app.MapPut("/store/orders/{customer}", (string customer, RaftStream<IStoreCommand> store) =>
    store.ProposeOnceAsync(customer, Purchase(customer)));
app.MapGet("/store/orders", (RaftStream<IStoreCommand> store) => store.QueryAsync(new Orders()));

app.MapGet("/shops", async (Shops shops) => (await shops.ListAsync()).Select(shop => shop.Name).Order(StringComparer.Ordinal));
app.MapPut("/shops/{shop}", async (string shop, Shops shops) => (await shops.CreateAsync(shop)).Name);
app.MapDelete("/shops/{shop}", (string shop, Shops shops) => shops.DeleteAsync(shop));
app.MapPut("/shops/{shop}/products/{sku}/{name}", async (string shop, string sku, string name, Shops shops) =>
    await (await shops.GetAsync(shop)).ProposeOnceAsync(sku, Delivery(sku, name)));
app.MapPut("/shops/{shop}/orders/{customer}", async (string shop, string customer, Shops shops) =>
    await (await shops.GetAsync(shop)).ProposeOnceAsync(customer, Purchase(customer)));
app.MapGet("/shops/{shop}/orders", async (string shop, Shops shops) => await (await shops.GetAsync(shop)).QueryAsync(new Orders()));

app.MapPost("/wallet/{points:int}", (int points, ActorSystem system) => AskWalletAsync(system, new Earned(points)));
app.MapPost("/wallet/archive", (ActorSystem system) => AskWalletAsync(system, "archive"));
app.MapGet("/wallet", (ActorSystem system) => AskWalletAsync(system, "read"));
app.MapGet("/points", (ActorSystem system) => system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
    .CurrentEventsByTag("points", Offset.NoOffset())
    .Select(envelope => ((Earned)envelope.Event).Points)
    .RunWith(Sink.Seq<int>(), system.Materializer()));
app.Run();

static Stock Delivery(string sku, string name) => new(sku, name, Cents: 1999, Count: 1_000_000);

static Place Purchase(string customer) => new(customer, "tea", Count: 1, PayWithinSeconds: 86_400);

static Task<Balance> AskWalletAsync(ActorSystem system, object message) =>
    system.ActorOf(Props.Create(() => new Wallet("ann"))).Ask<Balance>(message, TimeSpan.FromSeconds(30));
