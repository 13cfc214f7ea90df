using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Seating;

/// <summary>Timers, idempotency keys and subscriptions in three web applications on real files. The manual's code is from here.</summary>
public sealed class SeatingSpec : IAsyncLifetime
{
    private readonly HostCluster _cluster = new(
        3,
        host => host.Services.AddRaftStream<ISeatCommand>("seats"),
        akka => akka.WithRaftStream<Seats>("seats", stream => stream.Settings = "snapshot-reserved-entries = 0"))
    {
        Endpoints = Map,
    };

    public Task InitializeAsync() => StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Keys_timers_and_a_projection_must_survive_compaction_and_a_restart_of_all_nodes()
    {
        using CancellationTokenSource limit = new(Poll.Limit);
        (HttpStatusCode Status, string Body) first = await PostAsync(1, "A1", "order-1");
        Assert.Equal(HttpStatusCode.OK, first.Status);
        Assert.Equal(first, await PostAsync(2, "A1", "order-1"));
        Assert.Contains("urn:raftactors:rejected", (await PostAsync(3, "A1", "order-2")).Body, StringComparison.Ordinal);
        Assert.Contains("urn:raftactors:idempotency-key-reused", (await PostAsync(3, "A2", "order-1")).Body, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.BadRequest, (await PostAsync(3, "A2", new string('k', 300))).Status);
        DateTimeOffset due = await Seats(2).ProposeOnceAsync("order-3", new Hold("B1", TimeSpan.FromSeconds(3)));
        foreach (int node in _cluster.Running)
        {
            await Seats(node).QueryAsync(new HeldSeats());
            Assert.IsType<SnapshotCompleted>(await Seats(node).Stream.TakeSnapshotAsync());
        }

        await _cluster.StopAllAsync();
        await StartAsync();
        Assert.Equal(first, await PostAsync(3, "A1", "order-1"));

        // It starts at zero, which is compacted.
        Projection projection = new();
        Task projecting = ProjectAsync(Seats(2), projection, limit.Token);
        await Poll.UntilAsync(() => projection.Held.SetEquals(["A1"]));
        Assert.True(DateTimeOffset.UtcNow >= due);
        Assert.Equal(HttpStatusCode.OK, (await PostAsync(1, "C1", "order-4")).Status);
        await Poll.UntilAsync(() => projection.Held.SetEquals(["A1", "C1"]));

        (RaftStream<ISeatCommand> seats, LogIndex saved) = (Seats(2), projection.Position);
        await seats.HoldLogAsync("projection", saved);
        await Seats(1).ProposeOnceAsync("order-5", new Hold("D1", TimeSpan.Zero));
        Assert.Equal([new Hold("D1", TimeSpan.Zero), new Release("D1")], await ReadWithAkkaStreamsAsync(3, saved).WaitAsync(limit.Token));

        await _cluster.StopAllAsync();
        await projecting.WaitAsync(limit.Token);
    }

    private static async Task ProjectAsync(RaftStream<ISeatCommand> seats, Projection projection, CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                await foreach (AppliedCommand<ISeatCommand> applied in seats.SubscribeAsync(projection.Position, stopping))
                {
                    projection.Apply(applied.Command, applied.Index);
                }

                return;
            }
            catch (LogCompactedException)
            {
                (string[] held, LogIndex index) = await seats.QueryWithIndexAsync(new HeldSeats(), stopping);
                projection.Replace(held, index);
            }
        }
    }

    private static void Map(WebApplication app)
    {
        app.UseRaftProblemDetails();
        app.MapPost("/{seat}", (string seat, [FromHeader(Name = "Idempotency-Key")] string key, RaftStream<ISeatCommand> seats) =>
            seats.ProposeOnceAsync(key, new Hold(seat, TimeSpan.FromMinutes(15))));
    }

    private async Task<IEnumerable<ISeatCommand>> ReadWithAkkaStreamsAsync(int node, LogIndex saved)
    {
        (RaftStream<ISeatCommand> seats, ActorSystem system) = (Seats(node), _cluster.System(node));
        Source<ISeatCommand, Akka.NotUsed> commands = Source.From(() => seats.SubscribeAsync(saved)).Select(applied => applied.Command);
        return await commands.Take(2).RunWith(Sink.Seq<ISeatCommand>(), system.Materializer());
    }

    private RaftStream<ISeatCommand> Seats(int node) => _cluster[node].GetRequiredService<RaftStream<ISeatCommand>>();

    private Task<(HttpStatusCode Status, string Body)> PostAsync(int node, string seat, string key) => Poll.UntilAsync(
        async () =>
        {
            using HttpRequestMessage request = new(HttpMethod.Post, $"/{seat}");
            request.Headers.Add("Idempotency-Key", key);
            using HttpResponseMessage response = await _cluster.Http(node).SendAsync(request);
            return (Status: response.StatusCode, Body: await response.Content.ReadAsStringAsync());
        },
        answer => answer.Status != HttpStatusCode.ServiceUnavailable);

    private async Task StartAsync()
    {
        await _cluster.StartAllAsync();
        await _cluster.ElectAsync();
    }

    private sealed class Projection
    {
        private volatile State _state = new([], LogIndex.Zero);

        public ImmutableHashSet<string> Held => _state.Held;

        public LogIndex Position => _state.Position;

        public void Apply(ISeatCommand command, LogIndex index) =>
            _state = new(command is Hold hold ? Held.Add(hold.Seat) : Held.Remove(((Release)command).Seat), index);

        public void Replace(string[] held, LogIndex index) => _state = new([.. held], index);

        private sealed record State(ImmutableHashSet<string> Held, LogIndex Position);
    }
}
