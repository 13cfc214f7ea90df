using Akka.Hosting;
using RaftActors;
using RaftActors.Hosting;
using RaftApp;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// The actor system's name is part of every node's address, so keep it once the cluster is deployed.
builder.Services.AddAkka("SYSTEM-NAME", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<Stock>("stock"));
builder.Services.AddRaftStream<IStockCommand>("stock").AddHealthChecks();

// A body with a missing or null field gets status 400, and never becomes a command.
builder.Services.ConfigureHttpJsonOptions(json =>
{
    json.SerializerOptions.RespectRequiredConstructorParameters = true;
    json.SerializerOptions.RespectNullableAnnotations = true;
});

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPost("/stock", (Change change, RaftStream<IStockCommand> stock) => stock.ProposeAsync(change));
app.MapPost("/stock/{item}/{by}", (string item, int by, RaftStream<IStockCommand> stock) => stock.ProposeAsync(new Change(item, by)));
app.MapGet("/stock/{item}", (string item, RaftStream<IStockCommand> stock, CancellationToken aborted) =>
    stock.QueryAsync(new CountOf(item), cancellationToken: aborted));
app.MapDelete("/stock/{item}", (string item, RaftStream<IStockCommand> stock) => stock.ProposeAsync(new Discontinue(item)));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.Run();
