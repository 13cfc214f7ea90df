using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Starvation;

/// <summary>An application exhausts its thread pool: first with requests, and then for good on the leader and on one follower.</summary>
public sealed class StarvedPoolSpec(ITestOutputHelper output) : IDisposable
{
    private const int Clients = 200;

    private static readonly string[] Writes = ["transaction", "blocking", "result"];

    private readonly ShopNodes _nodes = new(output);

    // The count of the first item, which all commands of the terminals add to. Each other item gets one request.
    private int _count = 1;

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task A_node_without_free_threads_must_keep_its_peers_and_its_lock_and_fail_no_request()
    {
        _nodes.StartAll();
        await _nodes.SendAsync(1, HttpMethod.Post, "/create");
        await Task.WhenAll(ShopNodes.All.Select(node => _nodes.TotalAsync(node, "/total")));
        int leader = (await _nodes.GetAsync(1, "/leader")).As<int>();
        int follower = (leader % 3) + 1;
        int free = (follower % 3) + 1;
        long term = await _nodes.TotalAsync(free, "/term");

        await SendBurstAsync(follower);
        Assert.Equal("True", await _nodes.AskAsync(leader, "block"));
        Assert.Equal("True", await _nodes.AskAsync(follower, "block"));
        await WriteInEveryWayAsync(leader);
        await KeepLockAsync(holder: follower, waiter: free);
        await EvictDeadHolderAsync(holder: free, waiter: follower);
        await CatchUpFromLogAsync(leader, absent: free);
        Assert.Equal(term, await _nodes.TotalAsync(free, "/term"));
        Assert.Equal("True", await _nodes.AskAsync(leader, "is-blocked"));

        // The election needs the blocked follower, and its new connection with the restarted node.
        await _nodes.KillAsync(leader);
        await _nodes.TotalAsync(free, "/total");
        await WriteInEveryWayAsync(follower);
        Assert.Equal($"{Clients - 1 + _count}", await _nodes.AskAsync(follower, "total"));
        Assert.Equal("True", await _nodes.AskAsync(follower, "is-blocked"));
    }

    private async Task SendBurstAsync(int node)
    {
        WebReply?[] replies = await Task.WhenAll(
            Enumerable.Range(1, Clients).Select(id => _nodes.TrySendAsync(node, HttpMethod.Post, $"/{Writes[id % Writes.Length]}/{id}")));
        Assert.All(replies, reply => Assert.Equal(1, reply?.As<int>()));
    }

    private async Task WriteInEveryWayAsync(int node)
    {
        foreach (string write in Writes)
        {
            Assert.Equal($"{++_count}", await _nodes.AskAsync(node, write));
        }
    }

    private async Task KeepLockAsync(int holder, int waiter)
    {
        Assert.Equal("holding", await _nodes.AskAsync(holder, "hold"));
        Task<string> waiting = _nodes.AskAsync(waiter, "transaction");
        await Task.Delay(ShopNodes.BeyondAllTimeouts);
        Assert.False(waiting.IsCompleted);
        Assert.Equal($"{++_count}", await _nodes.AskAsync(holder, "commit"));
        Assert.Equal($"{++_count}", await waiting);
    }

    private async Task EvictDeadHolderAsync(int holder, int waiter)
    {
        Assert.Equal("holding", await _nodes.AskAsync(holder, "hold"));
        await _nodes.KillAsync(holder);
        Assert.Equal($"{++_count}", await _nodes.AskAsync(waiter, "transaction"));
    }

    private async Task CatchUpFromLogAsync(int leader, int absent)
    {
        for (int i = 0; i < 6; i++)
        {
            Assert.Equal("1", await _nodes.AskAsync(leader, "picture"));
        }

        _nodes.Start(absent);
        Assert.Equal(Clients - 1 + _count, await _nodes.TotalAsync(absent, "/total"));
    }
}
