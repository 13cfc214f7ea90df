// One of three nodes of the README's program: Hosting, a plain record, and the data folder below the content root.
//
//   ReadmeNode --id I --data DIR --ports P0,P1,P2 [--client | --token] [--snapshots]
//   ReadmeNode --id 3 --data DIR --ports P0,P1,P2,P3 --remote
//
// --client writes through the exactly-once StreamClient; --token passes a cancellation token, as a web endpoint does.
// --snapshots runs a state machine that takes them; --remote is no member, but a client of the three.
// The web server listens on a free port and gets no load.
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
    "--urls=http://127.0.0.1:0",
    "--Logging:LogLevel:Default=Warning",
    $"--Raft:NodeId={arguments.Id + 1}",
    .. arguments.Ports.Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port}"),
]);
builder.Services.AddAkka("orders", akka =>
{
    akka.WithRaft(builder.Configuration.GetSection("Raft"));
    _ = arguments.Has("--snapshots") ? akka.WithRaftStream<SavedOrders>("orders") : akka.WithRaftStream<Orders>("orders");
    if (arguments.Has("--client"))
    {
        akka.WithRaftClient<Order>("orders");
    }
});
builder.Services.AddRaftStream<Order>("orders").AddHealthChecks();

await using WebApplication app = builder.Build();
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
await app.StartAsync();

IActorRef? client = arguments.Has("--client") ? app.Services.GetRequiredService<IRequiredActor<Order>>().ActorRef : null;
OrdersNode node = new(app.Services.GetRequiredService<RaftStream<Order>>(), client, arguments.Has("--token"));
await new ControlServer(node).ServeAsync(arguments.Port, app.Lifetime.ApplicationStopping);
await app.StopAsync();
