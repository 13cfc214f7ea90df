using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>
/// HTTP clients that each add to a counter of their own and read it back, so every answer has one right value. None repeats a request that
/// was answered. One that got no answer counts as not accepted; if it was applied all the same, the next answer is wrong.
/// </summary>
internal sealed class CountingLoad : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private readonly HttpClient _http = new();
    private readonly ConcurrentDictionary<int, int> _answers = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<Task> _clients = [];
    private volatile bool _isStopped;
    private volatile bool _isGentle;

    public ConcurrentQueue<string> Failures { get; } = new();

    /// <summary>The acknowledged additions, by the counter's path.</summary>
    public ConcurrentDictionary<string, int> Counts { get; } = new();

    public ConcurrentQueue<Request> Answered { get; } = new();

    public TimeSpan Now => _clock.Elapsed;

    public int AnswersOf(int port) => _answers.GetValueOrDefault(port);

    /// <summary>Starts a client. It keeps asking its server, whether that is ready, stopping or down.</summary>
    public void Add(int port, string counter) => _clients.Add(Task.Run(async () =>
    {
        for (int count = Counts[counter] = 0; !_isStopped; await Task.Delay(_isGentle ? 25 * Pause : Pause))
        {
            Counts[counter] = count = await SendAsync(HttpMethod.Post, port, $"{counter}/1", count + 1) ?? count;
            await SendAsync(HttpMethod.Get, port, counter, count);
        }
    }));

    /// <summary>Waits for a node that starts. The clients continue more slowly, or they would leave it little processor time.</summary>
    public async Task LeaveRoomAsync(Task start)
    {
        _isGentle = true;
        await start;
        _isGentle = false;
    }

    public Task StopAsync()
    {
        _isStopped = true;
        return Task.WhenAll(_clients);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
    }

    private async Task<int?> SendAsync(HttpMethod method, int port, string path, int expected)
    {
        TimeSpan began = Now;
        using HttpRequestMessage request = new(method, $"http://127.0.0.1:{port}/{path}");
        try
        {
            using HttpResponseMessage answer = await _http.SendAsync(request);
            Request what = new(method, port, path, began, Now);
            Answered.Enqueue(what);
            _answers.AddOrUpdate(port, 1, (_, answers) => answers + 1);
            string body = await answer.Content.ReadAsStringAsync();
            int? value = answer.IsSuccessStatusCode ? int.Parse(body, CultureInfo.InvariantCulture) : null;
            if (value != expected)
            {
                Failures.Enqueue($"{what}: {answer.StatusCode} '{body}' instead of {expected}");
            }

            return value;
        }
        catch (HttpRequestException)
        {
            await Task.Delay(2 * Pause);
            return null;
        }
    }

    public sealed record Request(HttpMethod Method, int Port, string Path, TimeSpan Began, TimeSpan Ended);
}
