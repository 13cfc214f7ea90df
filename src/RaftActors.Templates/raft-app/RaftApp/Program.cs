using Akka.Hosting;
using RaftActors;
using RaftActors.Hosting;
using RaftApp;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("raft-app", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<Stock>("stock"));
builder.Services.AddRaftStream<IStockCommand>("stock").AddHealthChecks();

WebApplication app = builder.Build();
app.MapPost("/stock/{item}/{by}", async (string item, int by, RaftStream<IStockCommand> stock) =>
{
    try
    {
        return Results.Ok(await stock.ProposeAsync(new Change(item, by)));
    }
    catch (CommandRejectedException e)
    {
        return Results.Conflict(e.Message);
    }
});
app.MapGet("/stock/{item}", (string item, RaftStream<IStockCommand> stock) => stock.QueryAsync(new CountOf(item)));
app.MapDelete("/stock/{item}", (string item, RaftStream<IStockCommand> stock) => stock.ProposeAsync(new Discontinue(item)));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.Run();
