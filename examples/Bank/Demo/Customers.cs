using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;

namespace Bank.Demo;

/// <summary>They repeat a request, on the next node, until it is answered, and remember what was acknowledged.</summary>
/// <param name="urls">The nodes.</param>
/// <param name="patience">How long they repeat one request.</param>
internal sealed class Customers(IReadOnlyList<string> urls, TimeSpan patience) : IDisposable
{
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(3) };
    private readonly ConcurrentDictionary<string, Statement> _acknowledged = new();
    private readonly ConcurrentDictionary<string, int> _nodes = new();

    public IReadOnlyDictionary<string, Statement> Acknowledged => _acknowledged;

    public long Deposits => _acknowledged.Values.Sum(statement => statement.Deposits);

    /// <summary>One call at a time for each account.</summary>
    /// <exception cref="InvalidDataException">The account has lost a deposit, or has one twice.</exception>
    public async Task DepositAsync(string account)
    {
        int amount = Random.Shared.Next(1, 1_000_000);
        Statement expected = _acknowledged.GetValueOrDefault(account, new()).Add(amount);
        string path = $"/accounts/{account}/deposits/{expected.Deposits}?amount={amount}";
        Statement actual = await SendAsync<Statement>(account, HttpMethod.Put, path);
        _acknowledged[account] = actual == expected ? actual : throw new InvalidDataException($"{account} has {actual}, not {expected}.");
    }

    /// <summary>Each account gets one deposit after the other. The last ones are finished after the stop.</summary>
    public Task KeepDepositingAsync(IEnumerable<string> accounts, TimeSpan pause, CancellationToken stop) =>
        Task.WhenAll(accounts.Select(async account =>
        {
            while (!stop.IsCancellationRequested)
            {
                await DepositAsync(account);
                await Task.Delay(pause, CancellationToken.None);
            }
        }));

    /// <summary>Where the accounts, or the ledger, which may lag, differ from what was acknowledged.</summary>
    public async Task<List<string>> CompareAsync()
    {
        List<string> differences = [];
        Dictionary<string, Statement> ledger = await SendAsync<Dictionary<string, Statement>>("", HttpMethod.Get, "/ledger");
        foreach ((string account, Statement expected) in _acknowledged)
        {
            Statement actual = await SendAsync<Statement>("", HttpMethod.Get, $"/accounts/{account}");
            Statement? projected = ledger.GetValueOrDefault(account);
            if (actual != expected || projected != expected)
            {
                differences.Add($"{account}: acknowledged {expected}, account {actual}, ledger {projected}");
            }
        }

        return differences;
    }

    /// <summary>Null if the node does not answer.</summary>
    public Task<NodeReport?> ReportOfAsync(string url) => TrySendAsync<NodeReport>(HttpMethod.Get, $"{url}/node");

    public void Dispose() => _http.Dispose();

    private async Task<T> SendAsync<T>(string customer, HttpMethod method, string path)
        where T : class
    {
        for (long end = Environment.TickCount64 + (long)patience.TotalMilliseconds; Environment.TickCount64 < end; await Task.Delay(100))
        {
            int node = _nodes.GetOrAdd(customer, _ => Random.Shared.Next(urls.Count));
            if (await TrySendAsync<T>(method, urls[node] + path) is { } answer)
            {
                return answer;
            }

            _nodes[customer] = (node + 1) % urls.Count;
        }

        throw new TimeoutException($"No node has answered {method} {path}.");
    }

    private async Task<T?> TrySendAsync<T>(HttpMethod method, string url)
        where T : class
    {
        try
        {
            using HttpRequestMessage request = new(method, url);
            using HttpResponseMessage response = await _http.SendAsync(request);

            // A conflict also has the statement, which shows whether an earlier attempt was booked.
            bool hasAnswer = response.StatusCode is HttpStatusCode.OK or HttpStatusCode.Conflict;
            return hasAnswer ? await response.Content.ReadFromJsonAsync<T>() : null;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }
}
