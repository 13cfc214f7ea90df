using Akka.Hosting;
using RaftActors;
using RaftActors.Hosting;
using Tickets;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("tickets", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<BoxOffice>("seats"));
builder.Services.AddRaftStream<ITicketCommand>("seats").AddHealthChecks();

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPut("/{customer}/seats/{seat}", (string customer, string seat, RaftStream<ITicketCommand> seats) =>
    seats.ProposeAsync(new Book(seat, customer)));
app.MapGet("/{customer}/seats", (string customer, RaftStream<ITicketCommand> seats) =>
    seats.QueryAsync(new SeatsOf(customer)));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.Run();
