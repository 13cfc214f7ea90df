using Akka.Hosting;
using RaftActors;
using RaftActors.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkka("counter", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<Counter>("counter"));
builder.Services.AddRaftStream<Add>("counter").AddHealthChecks();

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPost("/add/{amount}", (long amount, RaftStream<Add> counter) => counter.ProposeAsync(new Add(amount)));
app.MapGet("/", (RaftStream<Add> counter) => counter.QueryAsync(new Total()));
app.MapRaftHealthChecks("/health");
app.MapRaftDashboard("/raft");
app.Run();

public sealed record Add(long Amount) : ICommand<long>;

public sealed record Total : IQuery<long>;

public sealed class Counter : IStateMachine<Add>, IApply<Add, long>, IAnswer<Total, long>
{
    private long _total;

    public long Apply(Add command) => _total += command.Amount;

    public long Answer(Total query) => _total;
}
