using Akka.Hosting;
using Peers;
using RaftActors;
using RaftActors.Hosting;
using RaftActors.Protocol;

namespace LargeState;

/// <summary>The template's web application with a stream of orders, and the endpoints through which service.py drives it.</summary>
internal static class OrderService
{
    public const string StreamName = "orders";

    /// <summary>Runs until the input is closed, so that no node outlives its benchmark.</summary>
    /// <param name="args">The configuration.</param>
    /// <param name="addStream">Declares the stream.</param>
    /// <param name="request">Makes one request of the named load, given the number of orders that it may use.</param>
    public static async Task RunAsync(
        string[] args,
        Action<AkkaConfigurationBuilder, IConfiguration> addStream,
        Func<RaftStream<IOrderCommand>, string, int, Task> request)
    {
        using SnapshotCounter snapshots = new();
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAkka("shop", akka => addStream(akka.WithRaft(builder.Configuration.GetSection("Raft")), builder.Configuration));
        builder.Services.AddRaftStream<IOrderCommand>(StreamName).AddHealthChecks();

        await using WebApplication app = builder.Build();
        app.UseRaftProblemDetails();
        app.MapRaftHealthChecks("/health");
        app.MapGet("/status", (RaftStream<IOrderCommand> orders) => StatusAsync(orders, snapshots));
        app.MapGet("/last-id", (RaftStream<IOrderCommand> orders) => orders.QueryAsync(new LastId(), ReadConsistency.Stale));
        app.MapGet("/items", (RaftStream<IOrderCommand> orders) => orders.QueryAsync(new ItemCount(), ReadConsistency.Stale));
        app.MapPost("/move", (int from, int to, RaftStream<IOrderCommand> orders) => orders.ProposeAsync(new MoveItem(from, to)));
        app.MapPost("/fill", (int first, int count, RaftStream<IOrderCommand> orders) =>
            orders.ProposeAsync(new Fill(first, count), TimeSpan.FromMinutes(2)));
        app.MapPost("/snapshot", async (RaftStream<IOrderCommand> orders) =>
            await orders.Stream.TakeSnapshotAsync() is SnapshotFailed failed ? Results.Problem($"{failed}") : Results.Ok(true));
        app.MapPost("/live-heap", LiveHeap);

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(app.Configuration["urls"]!) };
        Load? load = null;
        Task<string>? result = null;
        app.MapPost("/load/start", (string kind, int clients, int records, RaftStream<IOrderCommand> orders) =>
        {
            load = new Load(() => () => new ValueTask(RequestAsync(orders, kind, records)), double.MaxValue, 0);
            result = load.RunAsync(clients);
            return true;
        });
        app.MapPost("/load/stop", () =>
        {
            load!.Stop();
            return result!;
        });
        app.MapPost("/load/fixed", (string kind, double rate, double seconds, int records, RaftStream<IOrderCommand> orders) =>
            new FixedRateLoad(() => new ValueTask(RequestAsync(orders, kind, records)), rate, seconds).RunAsync());

        new Thread(() =>
        {
            Console.In.ReadToEnd();
            app.Lifetime.StopApplication();
        })
        { IsBackground = true }.Start();
        await app.RunAsync();

        Task RequestAsync(RaftStream<IOrderCommand> orders, string kind, int records) => kind switch
        {
            "move" => orders.ProposeAsync(new MoveItem(RandomId(records), RandomId(records))),
            "http-move" => PostAsync(http, $"/move?from={RandomId(records)}&to={RandomId(records)}"),
            _ => request(orders, kind, records),
        };
    }

    public static Change RandomChange(int records) => new(RandomId(records), Order.From(Random.Shared));

    private static int RandomId(int records) => Random.Shared.Next(1, records + 1);

    private static async Task PostAsync(HttpClient http, string path)
    {
        using HttpResponseMessage response = await http.PostAsync(new Uri(path, UriKind.Relative), null);
        response.EnsureSuccessStatusCode();
    }

    private static async Task<object> StatusAsync(RaftStream<IOrderCommand> orders, SnapshotCounter snapshots)
    {
        StreamStatus status = await orders.Stream.GetStatusAsync();
        return new
        {
            Leads = status.Role == Role.Leader,
            Term = status.Term.Value,
            Commit = status.CommitIndex.Value,
            Applied = status.AppliedIndex.Value,
            Snapshot = status.SnapshotIndex.Value,
            Verified = status.VerifiedIndex.Value,
            Health = status.Health.ToString(),
            Reason = status.HealthReason,
            Snapshots = snapshots.Count,
            SnapshotBytes = snapshots.Bytes,
        };
    }

    private static long LiveHeap()
    {
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }
}
