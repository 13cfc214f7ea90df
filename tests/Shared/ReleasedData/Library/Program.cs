using Akka.Hosting;
using Library;
using RaftActors;
using RaftActors.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("library", akka =>
{
    akka.WithRaft(builder.Configuration.GetSection("Raft")).WithRaftStream<Shelves>("shelves").WithRaftStream<Fees>("fees");
    _ = builder.Configuration.GetValue<bool>("BeforeMove") ? akka.WithRaftStream<Visits>("visits") : akka.WithRaftStream<VisitsOnDisk>("visits");
});
builder.Services.AddRaftStream<Buy>("shelves").AddRaftStream<Charge>("fees").AddRaftStream<Visit>("visits").AddHealthChecks();

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPost("/books", (Buy buy, RaftStream<Buy> shelves) => shelves.ProposeAsync(buy));
app.MapGet("/books", (RaftStream<Buy> shelves) => shelves.QueryAsync(new AllBooks()));
app.MapPost("/fees", (Charge charge, RaftStream<Charge> fees) => fees.ProposeAsync(charge));
app.MapGet("/fees", (RaftStream<Charge> fees) => fees.QueryAsync(new AllFees()));
app.MapPost("/visits", (Visit visit, RaftStream<Visit> visits) => visits.ProposeAsync(visit));
app.MapGet("/visits", (RaftStream<Visit> visits) => visits.QueryAsync(new AllVisits()));
app.MapRaftHealthChecks("/health");
app.Run();
