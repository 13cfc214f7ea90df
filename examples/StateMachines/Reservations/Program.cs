using Akka.Hosting;
using Microsoft.AspNetCore.Mvc;
using RaftActors;
using RaftActors.Hosting;
using Reservations;

const string Data = "../data/reservations";

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
if (builder.Configuration["Raft:NodeId"] is not { } node)
{
    await Launcher.RunAsync(builder.Configuration, args);
    return;
}

builder.Services.AddAkka("reservations", akka => akka.WithRaft(builder.Configuration.GetSection("Raft")));
builder.Services.AddRaftCatalog<Venue, IVenueCommand>("venues");
builder.Services.AddRaftLeaderService<SalesReport>("venues");
builder.Services.AddHostedService<Projection>();
builder.Services.AddKeyedSingleton("projection", (_, _) => new Database($"{Data}/projection{node}.db", Projection.Schema));
builder.Services.AddKeyedSingleton("report", (_, _) => new Database($"{Data}/report.db", SalesReport.Schema));

WebApplication app = builder.Build();
RaftCatalog<IVenueCommand> venues = app.Services.GetRequiredService<RaftCatalog<IVenueCommand>>();
app.UseRaftProblemDetails();
app.MapPut("/venues/{venue}", async (string venue) => (await venues.CreateAsync(venue)).Name);
app.MapDelete("/venues/{venue}", (string venue) => venues.DeleteAsync(venue));
app.MapGet("/venues/{venue}", async (string venue) => await (await venues.GetAsync(venue)).QueryAsync(new AllSeats()));
app.MapPost(
    "/venues/{venue}/{seat}/hold/{customer}",
    (string venue, string seat, string customer, [FromHeader(Name = "Idempotency-Key")] string key, int seconds = 900) =>
        OnceAsync(venue, customer, key, new Hold(seat, customer, seconds)));
app.MapPost(
    "/venues/{venue}/{seat}/buy/{customer}",
    (string venue, string seat, string customer, [FromHeader(Name = "Idempotency-Key")] string key) =>
        OnceAsync(venue, customer, key, new Buy(seat, customer)));
app.MapGet("/tickets/{customer}", (string customer, [FromKeyedServices("projection")] Database db) => db.Read<string>(
    "SELECT name || '/' || seat FROM seats JOIN venues ON id = venue WHERE sold AND customer = @customer ORDER BY 1", new { customer }));
app.MapGet("/sales", ([FromKeyedServices("report")] Database db) => db.Read<object>("SELECT * FROM sales ORDER BY venue"));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.StopWithLauncher();
app.Run();

// All callers of a stream share its keys, so each customer gets a prefix. An empty key stays empty, and is refused.
async Task<T> OnceAsync<T>(string venue, string customer, string key, ICommand<T> command) =>
    await (await venues.GetAsync(venue)).ProposeOnceAsync(key is "" ? key : $"{customer}/{key}", command);
