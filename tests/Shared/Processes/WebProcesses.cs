using System.Net.Sockets;
using Xunit.Abstractions;

namespace RaftActors.Tests.Shared.Processes;

#pragma warning disable CA1852 // Only some of the projects that compile this file derive from it.

/// <summary>Nodes that are web applications, and a client that gets its requests through starts and elections.</summary>
internal class WebProcesses(ITestOutputHelper? output) : ProcessGroup(output)
{
    public HttpClient Http { get; } = new();

    public int WebPortOf(int node) => PortOf(node, "web");

    public string UrlOf(int node, string path = "") => $"http://{Host}:{WebPortOf(node)}{path}";

    /// <summary>The command line of a node that serves at its web port and logs warnings.</summary>
    public TestProgram Application(int node, string assembly, params string[] arguments) =>
        TestProgram.Dotnet(assembly, [.. arguments, $"--urls={UrlOf(node)}", "--Logging:LogLevel:Default=Warning"]);

    /// <summary>One attempt. Null if the node did not answer, which leaves the outcome of a write unknown.</summary>
    public async Task<WebReply?> TrySendAsync(
        int node, HttpMethod method, string path, string? idempotencyKey = null, TimeSpan? timeout = null)
    {
        using HttpRequestMessage request = new(method, UrlOf(node, path));
        if (idempotencyKey is not null)
        {
            request.Headers.TryAddWithoutValidation("Idempotency-Key", idempotencyKey);
        }

        using CancellationTokenSource limit = new(timeout ?? Poll.Limit);
        try
        {
            using HttpResponseMessage response = await Http.SendAsync(request, limit.Token);
            return new WebReply(response.StatusCode, await response.Content.ReadAsStringAsync(limit.Token));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or SocketException)
        {
            return null;
        }
    }

    /// <summary>Repeats a request that does no harm twice until the answer is as expected: by default, a success.</summary>
    public async Task<WebReply> SendAsync(int node, HttpMethod method, string path, Func<WebReply, bool>? isExpected = null)
    {
        isExpected ??= reply => reply.IsSuccess;
        int attempts = 0;
        try
        {
            return (await Poll.UntilAsync(
                async () =>
                {
                    // A process that is still compiling its code needs the processors.
                    await Task.Delay(attempts++ == 0 ? 0 : 50);
                    return await TrySendAsync(node, method, path);
                },
                reply => reply is not null && isExpected(reply),
                what: $"node {node} answers {method} {path} as expected",
                hasProgressed: WatchProgressOf(node)))!;
        }
        catch (TimeoutException e)
        {
            // The summary of a run shows only the message, and a health check gives its reason only in the log.
            throw new TimeoutException($"{e.Message}\nIts last lines:\n{string.Join('\n', LinesOf(node).TakeLast(6))}", e);
        }
    }

    /// <summary>Waits for a successful answer that contains the text.</summary>
    public Task<WebReply> GetAsync(int node, string path, string text = "") =>
        SendAsync(node, HttpMethod.Get, path, reply => reply.IsSuccess && reply.Body.Contains(text, StringComparison.Ordinal));

    /// <summary>A linearizable read of a counter, as soon as the node serves one.</summary>
    public async Task<long> TotalAsync(int node, string counter = "/") => (await GetAsync(node, counter)).As<long>();

    /// <summary>One attempt to add to a counter. Returns the new total, or null if the write was not acknowledged.</summary>
    public async Task<long?> TryAddAsync(int node, long amount, string counter = "/add") =>
        await TrySendAsync(node, HttpMethod.Post, $"{counter}/{amount}") is { IsSuccess: true } reply ? reply.As<long>() : null;

    /// <summary>
    /// Adds exactly once to the README's counter, which has no sessions. A write with an unknown outcome is repeated only if a later write
    /// shows that it was lost, so nobody else may write meanwhile.
    /// </summary>
    public async Task<long> AddOnceAsync(int node, long amount)
    {
        long before = await TotalAsync(node);
        long? total = await TryAddAsync(node, amount);
        await Poll.UntilAsync(async () => (total ??= await SettleAsync()) is not null, what: $"node {node} adds {amount}");
        return total!.Value;

        async Task<long?> SettleAsync() => await TryAddAsync(node, 0) is var now && now == before ? await TryAddAsync(node, amount) : now;
    }

    public override void Dispose()
    {
        Http.Dispose();
        base.Dispose();
    }
}
