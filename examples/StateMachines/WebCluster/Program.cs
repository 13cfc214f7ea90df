using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using OpenTelemetry.Metrics;
using RaftActors;
using RaftActors.Coordination;
using RaftActors.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
IConfigurationSection raft = builder.Configuration.GetSection("Raft");
string[] holders = [.. raft.GetSection("Nodes").GetChildren().Select(node => node.Value!)];
builder.Services.AddAkka("shop", akka =>
{
    if (raft["NodeId"] is not null)
    {
        akka.WithRaft(raft).WithRaftStream<Counter>("counter").WithRaftLease();
    }
    else
    {
        akka.WithRemoting("localhost", builder.Configuration.GetValue<int>("Port")).WithRaftLease(lease => lease.Voters = holders);
    }

    // The same on every server, whether it holds the stream or not.
    akka.WithRaftClient<Add>("counter", client => client.Members = holders)
        .WithRaftSplitBrainResolver()
        .WithClustering(new ClusterOptions { SeedNodes = [.. holders.Select(address => $"akka.tcp://shop@{address}")] });
});

// What Prometheus collects; ../../../config/prometheus has alerts and a dashboard for it.
builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter("RaftActors").AddPrometheusExporter());

WebApplication app = builder.Build();
app.UseRaftProblemDetails();
app.MapPrometheusScrapingEndpoint("/metrics");
app.MapPost("/add/{amount}", (long amount, IRequiredActor<Add> counter) => counter.ActorRef.Ask<long>(new Add(amount)));
app.MapGet("/", (IRequiredActor<Add> counter) => counter.ActorRef.Ask<long>(new StreamQuery("total")));
app.MapGet("/cluster", (ActorSystem system) => Cluster.Get(system).State.Members.Select(member => $"{member.Address} {member.Status}"));
app.Run();

public sealed record Add(long Amount);

public sealed class Counter : IStateMachine<Add, long>
{
    private long _total;

    public long Apply(Add command) => _total += command.Amount;

    public object Query(object query) => _total;
}
