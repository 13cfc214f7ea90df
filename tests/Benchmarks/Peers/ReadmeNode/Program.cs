// One of three nodes of the hosted counter: Hosting, a plain record, and the data folder outside the content root.
//
//   ReadmeNode --id I --data DIR --ports P0,P1,P2 [--client | --token | --catalog STREAMS] [--snapshots | --keep] [--join] [--count]
//   ReadmeNode --id 3 --data DIR --ports P0,P1,P2,P3 --remote [--count]
//
// --client writes through the exactly-once StreamClient; --token passes a cancellation token, as a web endpoint does.
// --varied writes orders with random text through the stream, instead of the same one again and again.
// --ask makes a client use Ask instead of ProposeAsync.
// --snapshots runs a state machine that takes them, and --keep one whose state grows with every order.
// --join waits to be added to the stream; --remote is no member, but a client of the three.
// --catalog writes to random streams of a catalog, instead of one declared stream; --count counts actor messages.
// The web server listens 500 above the node's port, and gets only health checks.
using Akka.Actor;
using Akka.Hosting;
using Peers;
using RaftActors;
using RaftActors.Hosting;

NodeArguments arguments = new(args);
Directory.SetCurrentDirectory(arguments.Data);
if (arguments.Has("--remote"))
{
    await RemoteClient.RunAsync(arguments);
    return;
}

WebApplicationBuilder builder = WebApplication.CreateBuilder(
[
    $"--urls=http://127.0.0.1:{arguments.Port + 500}",
    $"--contentRoot={AppContext.BaseDirectory}",
    "--Logging:LogLevel:Default=Warning",
    $"--Raft:NodeId={arguments.Id + 1}",
    $"--Raft:Join={arguments.Has("--join")}",
    .. arguments.Ports.Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port}"),
]);
int streams = arguments.Number("--catalog", 0);
builder.Services.AddAkka("orders", akka =>
{
    akka.WithRaft(builder.Configuration.GetSection("Raft")).WithCounters(arguments);
    if (streams == 0)
    {
        _ = arguments.Has("--snapshots") ? akka.WithRaftStream<SavedOrders>("orders")
            : arguments.Has("--keep") ? akka.WithRaftStream<KeptOrders>("orders")
            : akka.WithRaftStream<Orders>("orders");
    }

    if (arguments.Has("--client"))
    {
        akka.WithRaftClient<Order>("orders");
    }
});
_ = streams == 0 ? builder.Services.AddRaftStream<Order>("orders")
    : arguments.Has("--snapshots") ? builder.Services.AddRaftCatalog<SavedOrders, Order>("orders")
    : builder.Services.AddRaftCatalog<Orders, Order>("orders");
builder.Services.AddHealthChecks();

await using WebApplication app = builder.Build();
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
await app.StartAsync();

IActorRef? client = arguments.Has("--client") ? app.Services.GetRequiredService<IRequiredActor<Order>>().ActorRef : null;
IMeasuredNode node = streams == 0
    ? new OrdersNode(app.Services.GetRequiredService<RaftStream<Order>>(), client, arguments)
    : new CatalogNode(app.Services.GetRequiredService<RaftCatalog<Order>>(), streams);
await new ControlServer(node, Counters.ToJson).ServeAsync(arguments.Port, app.Lifetime.ApplicationStopping);
await app.StopAsync();
