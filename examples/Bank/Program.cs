using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Pattern;
using Akka.Persistence.Hosting;
using Bank;
using Bank.Demo;
using RaftActors.Clustering;
using RaftActors.Hosting;

if (args is not ["node", .. var settings])
{
    return await BankDemo.RunAsync(args);
}

WebApplicationOptions options = new() { Args = settings, ContentRootPath = AppContext.BaseDirectory };
WebApplicationBuilder builder = WebApplication.CreateBuilder(options);
IConfiguration configuration = builder.Configuration;
builder.Services.AddAkka("bank", akka =>
{
    akka.WithRaftCluster(configuration.GetSection("Raft"), journalBuilder: TagDeposits);

    // From here on it is plain Akka.NET.
    akka.WithShardRegion<Account>(
            "accounts",
            (_, _, resolver) => name => resolver.Props<Account>(name),
            HashCodeMessageExtractor.Create(12, message => (message as IAccountCommand)?.Account),
            new ShardOptions
            {
                RememberEntities = true,
                RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                HandOffStopMessage = Account.HandOff,
            })
        .WithSingleton<Ledger>("ledger", (_, registry, _) => Restarting(Props.Create<Ledger>(registry.Get<Account>())));
});

builder.Services.AddHealthChecks();

WebApplication app = builder.Build();
app.MapRaftHealthChecks();
app.MapBank();
BankDemo.StopWithDemo(app);
await app.RunAsync();
return 0;

static void TagDeposits(AkkaPersistenceJournalBuilder journal) => journal.AddWriteEventAdapter<Ledger.Tagger>("tags", [typeof(Deposited)]);

// A persistent actor stops when a write fails. Sharding starts its entities again; a singleton needs this.
static Props Restarting(Props actor) =>
    BackoffSupervisor.Props(Backoff.OnStop(actor, "current", TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5), 0.2, maxNrOfRetries: -1));
