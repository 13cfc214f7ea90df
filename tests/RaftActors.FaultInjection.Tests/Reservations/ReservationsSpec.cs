using System.Net;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;
using static RaftActors.FaultInjection.Tests.Reservations.ReservationNodes;

namespace RaftActors.FaultInjection.Tests.Reservations;

/// <summary>examples/StateMachines/Reservations, used through HTTP while its processes are partitioned and killed.</summary>
public sealed class ReservationsSpec(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly string[] Venues = ["arena", "club", "opera"];

    private readonly ReservationNodes _nodes = new(output);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Seats_must_be_sold_once_and_holds_expire_once_and_projections_equal_the_streams()
    {
        int seed = TestSeed.Fresh();
        await _nodes.StartAsync(All);
        foreach (string venue in Venues)
        {
            await ExpectAsync(HttpStatusCode.OK, 1, HttpMethod.Put, $"/venues/{venue}");
        }

        await RefuseBadRequestsAsync();
        Customers customers = new(_nodes, seed, "arena", "opera");
        await using (customers)
        {
            await customers.ProgressAsync(20);
            await IsolateLeaderAsync(customers);
            await KillLeaderAndReplaceVenueAsync(customers);
            await KillAllAsync(customers);
            await LoseProjectionAsync(customers);
        }

        Note($"{customers.Requests.Count} requests, {customers.Holds.Count} holds, {customers.Purchases.Count} purchases");
        Assert.NotEmpty(customers.Purchases);
        Assert.Contains(customers.Requests, request => request.Reply.Status == HttpStatusCode.UnprocessableEntity);

        // Keys have survived all of it. That the repetitions change nothing is part of the comparison below.
        foreach ((string path, string key, WebReply reply) in customers.Requests.Where((_, i) => i % 10 == 0))
        {
            Assert.Equal(WithoutTrace(reply), WithoutTrace(await _nodes.SendAsync(2, HttpMethod.Post, path, key)));
        }

        List<(string Venue, Seat Seat)> expected = SeatsAccordingTo(customers);
        await Poll.UntilAsync(async () => (await SeatsAsync(1)).All(row => row.Seat.Sold || row.Seat.Customer is null));
        foreach (int node in All)
        {
            Assert.Equal(expected, await SeatsAsync(node));
            await Poll.UntilAsync(
                () => Task.FromResult(_nodes.ProjectionOf(node)),
                rows => rows.SequenceEqual(expected),
                what: $"the projection of node {node} equals the streams");
        }

        Assert.Contains(_nodes.Processes.LinesOf(3), line => line.Contains("was rebuilt"));
        foreach (string venue in Venues)
        {
            await ReportAsync(venue, report => report.Sold == customers.Purchases.Count(purchase => purchase.Venue == venue));
        }

        // Deleting a venue is no failure of its leader service.
        Assert.DoesNotContain(_nodes.Processes.Lines, line => line.Contains("[631]") && line.Contains("being stopped"));
        Note("verified");
    }

    /// <summary>Checks the answers against each other, and derives from them alone what the streams must contain.</summary>
    private static List<(string Venue, Seat Seat)> SeatsAccordingTo(Customers customers)
    {
        List<(string, Seat)> seats = [];
        foreach (var seat in customers.Holds.GroupBy(hold => (hold.Venue, hold.Seat)).OrderBy(group => group.Key))
        {
            Customers.Hold[] holds = [.. seat.OrderBy(hold => hold.From)];
            Assert.All(holds.Zip(holds.Skip(1)), two => Assert.True(two.Item1.Until <= two.Item2.From, $"Holds overlap: {two}"));
            Customers.Hold[] bought = [.. customers.Purchases.Where(purchase => (purchase.Venue, purchase.Seat) == seat.Key)];
            Assert.True(bought.Length <= 1, $"{seat.Key} was sold {bought.Length} times");
            Assert.All(bought, purchase => Assert.Equal(holds[^1], purchase));
            string? owner = bought.SingleOrDefault()?.Customer;
            seats.Add((seat.Key.Venue, new Seat(seat.Key.Seat, owner, owner is not null, ExpiredHolds: holds.Length - bought.Length)));
        }

        return seats;
    }

    // The last field of a problem is the ID of its own request.
    private static (HttpStatusCode, string) WithoutTrace(WebReply reply) => (reply.Status, reply.Body.Split(",\"traceId\":")[0]);

    private async Task RefuseBadRequestsAsync()
    {
        await ExpectAsync(HttpStatusCode.BadRequest, 1, HttpMethod.Post, "/venues/club/A1/hold/ann");
        await ExpectAsync(HttpStatusCode.BadRequest, 1, HttpMethod.Post, "/venues/club/A1/hold/ann", key: "");
        await ExpectAsync(HttpStatusCode.BadRequest, 1, HttpMethod.Post, "/venues/club/A1/hold/ann", new string('k', 300));
        await ExpectAsync(HttpStatusCode.BadRequest, 1, HttpMethod.Put, $"/venues/{new string('v', 300)}");
        await ExpectAsync(HttpStatusCode.NotFound, 2, HttpMethod.Post, "/venues/nowhere/A1/hold/ann", "a");
        await ExpectAsync(HttpStatusCode.UnprocessableEntity, 3, HttpMethod.Post, $"/venues/club/{new string('s', 300)}/hold/ann", "b");
    }

    private async Task IsolateLeaderAsync(Customers customers)
    {
        Report before = await ReportAsync("opera", _ => true);
        Note($"isolating node {before.Node}");
        foreach (int other in All.Where(node => node != before.Node))
        {
            _nodes.Links.Cut(before.Node, other);
            _nodes.Links.Cut(other, before.Node);
        }

        await ReportAsync("opera", report => report.Node != before.Node && report.Token > before.Token);

        // Long enough for the connections to be closed, and for all holds that the old leader knows to become due.
        DateTimeOffset end = customers.Holds.Max(hold => hold.From).AddSeconds(5);
        while (customers.Holds.Max(hold => hold.From) < end)
        {
            await customers.ProgressAsync(1);
        }

        _nodes.Links.HealAll();
        await customers.ProgressAsync();
    }

    /// <summary>The node returns with rows of a venue that has since been deleted and created again.</summary>
    private async Task KillLeaderAndReplaceVenueAsync(Customers customers)
    {
        await ExpectAsync(HttpStatusCode.OK, 1, HttpMethod.Post, "/venues/club/old/hold/ann", "c");
        await Poll.UntilAsync(() => All.All(node => _nodes.ProjectionOf(node).Any(row => row.Venue == "club")));
        Report before = await ReportAsync("arena", _ => true);
        Note($"killing node {before.Node}");
        await _nodes.Processes.KillAsync(before.Node);
        await ReportAsync("arena", report => report.Node != before.Node && report.Token > before.Token);
        await ExpectAsync(HttpStatusCode.OK, 1, HttpMethod.Delete, "/venues/club");
        await ExpectAsync(HttpStatusCode.OK, 1, HttpMethod.Put, "/venues/club");
        customers.Visit("club");
        await customers.ProgressAsync();
        await _nodes.StartAsync(before.Node);
        await customers.ProgressAsync();
    }

    private async Task KillAllAsync(Customers customers)
    {
        // A rebuild would hide a projection that has gone wrong, so no log is compacted before this point.
        Assert.DoesNotContain(_nodes.Processes.Lines, line => line.Contains("was rebuilt"));
        Note("killing all nodes");
        await _nodes.Processes.KillAsync(All);
        _nodes.Compacting = 3;
        await _nodes.StartAsync(All);
        await customers.ProgressAsync(30);
    }

    private async Task LoseProjectionAsync(Customers customers)
    {
        Note("killing node 3, and deleting its projection");
        await _nodes.Processes.KillAsync(3);
        _nodes.DeleteProjection(3);
        await _nodes.StartAsync(3);
        await customers.ProgressAsync();
    }

    private async Task<List<(string Venue, Seat Seat)>> SeatsAsync(int node)
    {
        List<(string, Seat)> seats = [];
        foreach (string venue in Venues)
        {
            seats.AddRange((await _nodes.GetAsync<Seat[]>(node, $"/venues/{venue}")).Select(seat => (venue, seat)));
        }

        return seats;
    }

    private async Task<Report> ReportAsync(string venue, Func<Report, bool> condition) => (await Poll.UntilAsync(
        async () => (await _nodes.GetAsync<Report[]>(1, "/sales")).SingleOrDefault(report => report.Venue == venue),
        report => report is not null && condition(report),
        what: $"the expected report of {venue}"))!;

    private async Task ExpectAsync(HttpStatusCode status, int node, HttpMethod method, string path, string? key = null)
    {
        WebReply reply = await _nodes.SendAsync(node, method, path, key);
        Assert.True(reply.Status == status, $"{method} {path}: {reply}");
    }

    private void Note(string step) => _nodes.Processes.Note(step);

    private sealed record Report(string Venue, int Sold, int Node, long Token);
}
