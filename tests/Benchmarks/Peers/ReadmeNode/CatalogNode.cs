using RaftActors;
using RaftActors.Hosting;

namespace Peers;

/// <summary>Writes each order to a random stream of a catalog. The node's state is that of the first stream.</summary>
internal sealed class CatalogNode(RaftCatalog<Order> catalog, int streams) : IMeasuredNode
{
    private readonly string[] _names = [.. Enumerable.Range(0, streams).Select(n => $"tenant{n}")];

    public async Task<long> EntriesAsync() => (await Task.WhenAll(
        _names.Select(Local).OfType<RaftStream<Order>>().Select(orders => orders.QueryAsync(new Total(), ReadConsistency.Stale)))).Sum();

    public Task<NodeState> StateAsync() =>
        Local(_names[0]) is { } first ? OrdersNode.StateOfAsync(first) : Task.FromResult(default(NodeState));

    public Func<ValueTask> Writer(int bytes)
    {
        Order order = Order.OfSize(bytes);
        return async () => await (await catalog.FindAsync(_names[Random.Shared.Next(_names.Length)]))!.ProposeAsync(order);
    }

    /// <summary>
    /// <c>create</c> creates the streams and writes to each; <c>read</c> waits until every local replica is up to date; <c>snapshot</c>
    /// takes one of each.
    /// </summary>
    public Task<string>? AnswerAsync(string command) => command switch
    {
        "create" => EachAsync(async name => await (await catalog.CreateAsync(name)).ProposeAsync(Order.OfSize(0))),
        "read" => EachAsync(name => Started(name).QueryAsync(new Total())),
        "snapshot" => EachAsync(name => Started(name).Stream.TakeSnapshotAsync()),
        _ => null,
    };

    private RaftStream<Order>? Local(string name) => catalog.TryGet(name, out CatalogStream<Order>? stream) ? stream.Local : null;

    private RaftStream<Order> Started(string name) => Local(name) ?? throw new TimeoutException($"{name} has not started.");

    // Repeats a call until it succeeds. The script that waits for the answer has the time limit.
    private async Task<string> EachAsync(Func<string, Task> call)
    {
        await Parallel.ForEachAsync(_names, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (name, stop) =>
        {
            while (true)
            {
                try
                {
                    await call(name);
                    return;
                }
                catch (Exception e) when (e is TimeoutException or RaftActorsException)
                {
                    await Task.Delay(50, stop);
                }
            }
        });
        return "ok";
    }
}
