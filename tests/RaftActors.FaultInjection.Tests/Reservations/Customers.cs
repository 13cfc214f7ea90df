using System.Collections.Concurrent;
using System.Net;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Reservations;

/// <summary>Competes for a few seats at a time. Every request is repeated until its outcome is known, so the records are exact.</summary>
internal sealed class Customers : IAsyncDisposable
{
    private const int Count = 8;

    private readonly ReservationNodes _nodes;
    private readonly Task[] _loops;
    private volatile string[] _venues;
    private volatile bool _isStopped;

    public Customers(ReservationNodes nodes, int seed, params string[] venues)
    {
        _nodes = nodes;
        _venues = venues;
        _loops = [.. Enumerable.Range(0, Count).Select(i => Task.Run(() => ShopAsync($"c{i}", new Random(seed + i))))];
    }

    public ConcurrentQueue<Hold> Holds { get; } = new();

    public ConcurrentQueue<Hold> Purchases { get; } = new();

    /// <summary>Requests with the answers that they got.</summary>
    public ConcurrentQueue<(string Path, string Key, WebReply Reply)> Requests { get; } = new();

    public void Visit(string venue) => _venues = [.. _venues, venue];

    /// <summary>Waits for more holds in every venue.</summary>
    public async Task ProgressAsync(int holds = 8)
    {
        Dictionary<string, int> before = _venues.ToDictionary(venue => venue, HoldsIn);
        await Poll.UntilAsync(() => _loops.Any(loop => loop.IsFaulted) || before.All(v => HoldsIn(v.Key) >= v.Value + holds));
        await Task.WhenAll(_loops.Where(loop => loop.IsFaulted));
    }

    public async ValueTask DisposeAsync()
    {
        _isStopped = true;
        await Task.WhenAll(_loops);
    }

    private int HoldsIn(string venue) => Holds.Count(hold => hold.Venue == venue);

    private async Task ShopAsync(string customer, Random random)
    {
        while (!_isStopped)
        {
            string[] venues = _venues;
            string venue = venues[random.Next(venues.Length)];
            string seat = $"S{(Purchases.Count(p => p.Venue == venue) + random.Next(30)):000}";
            int seconds = random.Next(1, 4);
            if (await PostAsync($"/venues/{venue}/{seat}/hold/{customer}?seconds={seconds}", random) is { } held)
            {
                DateTimeOffset until = held.As<DateTimeOffset>();
                Hold hold = new(venue, seat, customer, until.AddSeconds(-seconds), until);
                Holds.Enqueue(hold);
                if (random.Next(4) == 0 && await PostAsync($"/venues/{venue}/{seat}/buy/{customer}", random) is not null)
                {
                    Purchases.Enqueue(hold);
                }
            }

            await Task.Delay(random.Next(250)); // Real time: leaves the processors to the nodes.
        }
    }

    /// <summary>Null if the state machine rejected it.</summary>
    private async Task<WebReply?> PostAsync(string path, Random random)
    {
        string key = Guid.NewGuid().ToString();
        WebReply reply = await _nodes.SendAsync(random.Next(1, 4), HttpMethod.Post, path, key);
        Assert.True(reply.Status is HttpStatusCode.OK or HttpStatusCode.UnprocessableEntity, $"{path}: {reply}");
        Requests.Enqueue((path, key, reply));
        return reply.Status == HttpStatusCode.OK ? reply : null;
    }

    internal sealed record Hold(string Venue, string Seat, string Customer, DateTimeOffset From, DateTimeOffset Until);
}
