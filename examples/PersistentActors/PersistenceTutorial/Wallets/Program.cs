using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.Clustering;
using RaftActors.Hosting;
using RaftActors.Persistence;
using Wallets;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("wallets", akka => akka
    .WithRaftCluster(
        builder.Configuration.GetSection("Raft"),
        journalBuilder: journal => journal.AddWriteEventAdapter<DepositTagger>("tags", [typeof(Deposited)]))
    .WithShardRegion<Wallet>(
        "wallets",
        owner => Props.Create<Wallet>(owner),
        HashCodeMessageExtractor.Create(30, message => (message as IWalletMessage)?.Owner),
        new ShardOptions { HandOffStopMessage = Wallet.HandOff }));
builder.Services.AddHealthChecks();

WebApplication app = builder.Build();
app.MapPut("/wallets/{owner}/deposits/{id}", (string owner, string id, int amount, IRequiredActor<Wallet> wallets) =>
    AskAsync(wallets.ActorRef, new Deposit(owner, id, amount)));
app.MapGet("/wallets/{owner}", (string owner, IRequiredActor<Wallet> wallets) => AskAsync(wallets.ActorRef, new GetBalance(owner)));
app.MapGet("/deposits", (ActorSystem system, long after = 0) => system
    .ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
    .CurrentEventsByTag("deposit", Offset.Sequence(after))
    .Select(stored => new { Offset = ((Sequence)stored.Offset).Value, stored.Event })
    .RunAsAsyncEnumerable(system.Materializer()));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.Run();

static async Task<IResult> AskAsync(IActorRef wallets, IWalletMessage message)
{
    for (int attempt = 0; attempt < 20; attempt++)
    {
        try
        {
            return Results.Ok(await wallets.Ask<long>(message, TimeSpan.FromSeconds(1)));
        }
        catch (AskTimeoutException)
        {
            // Sharding can drop a message while its wallet moves. These messages are safe to repeat.
        }
    }

    return Results.Problem("No answer in time. Send the request again.", statusCode: StatusCodes.Status503ServiceUnavailable);
}
