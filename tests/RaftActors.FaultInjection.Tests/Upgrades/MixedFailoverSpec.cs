using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>The leader is killed under load, in a cluster whose nodes run the latest release or today's version.</summary>
public sealed class MixedFailoverSpec(ITestOutputHelper output) : IDisposable
{
    private const int WritersOfNode = 4;

    private static readonly int[] All = [1, 2, 3];

    private readonly Shops _shops = new(All.Length, output);
    private readonly int[] _acknowledged = new int[All.Length + 1];
    private int _items;

    [Fact]
    public async Task No_command_must_be_applied_twice_or_fail_beside_the_latest_release()
    {
        (string earlier, string today) = await EarlierVersion.Latest.BuildTemplateAsync();
        HashSet<int> upgraded = [3];
        Array.ForEach(All, Start);

        // Each version leads two followers of the other version, and one of each. A killed node returns upgraded.
        foreach (int leader in (int[])[3, 1, 1, 2])
        {
            await Task.WhenAll(All.Select(node => _shops.GetAsync(node, "/health/ready")));
            await _shops.ToolAsync(leader, "transfer", "--to", $"{leader}");
            int[] survivors = [.. All.Except([leader])];
            using CancellationTokenSource stop = new(Poll.Limit);
            Task<List<Item>[]> writers =
                Task.WhenAll(survivors.SelectMany(node => Enumerable.Range(0, WritersOfNode).Select(_ => WriteAsync(node, stop.Token))));

            await ServedAsync(survivors);
            await _shops.KillAsync(leader);
            await ServedAsync(survivors);
            await stop.CancelAsync();

            Item[] items = [.. (await writers).SelectMany(written => written)];
            _shops.Note($"Node {leader} was killed");
            Assert.All(items, item => Assert.Null(item.Failure));
            foreach (Item item in items)
            {
                Assert.Equal(item.Count, await _shops.CountAsync(item.Node, item.Name));
            }

            upgraded.Add(leader);
            Start(leader);
        }

        // With the default settings, no member needs a snapshot, which would hide the outcome of its commands.
        void Start(int node) =>
            _shops.Start(node, _shops.Application(node, upgraded.Contains(node) ? today : earlier, _shops.RaftArguments(node, All)));
    }

    public void Dispose() => _shops.Dispose();

    private Task ServedAsync(int[] nodes)
    {
        int[] before = [.. _acknowledged];
        return Poll.UntilAsync(() => nodes.All(node => Volatile.Read(ref _acknowledged[node]) >= before[node] + 200));
    }

    /// <summary>Never retries. It takes a new item after a failure, so that an unknown outcome cannot hide a duplicate.</summary>
    private async Task<List<Item>> WriteAsync(int node, CancellationToken stop)
    {
        List<Item> items = [];
        while (!stop.IsCancellationRequested)
        {
            Item item = new(node, $"item{Interlocked.Increment(ref _items)}");
            items.Add(item);
            while (item.Failure is null && !stop.IsCancellationRequested)
            {
                WebReply? reply = await _shops.TrySendAsync(node, HttpMethod.Post, $"/stock/{item.Name}/1");
                if (reply is { IsSuccess: true })
                {
                    Assert.Equal(++item.Count, reply.As<int>());
                    Interlocked.Increment(ref _acknowledged[node]);
                }
                else
                {
                    item.Failure = reply?.Body ?? "no answer";
                }
            }
        }

        return items;
    }

    private sealed record Item(int Node, string Name)
    {
        /// <summary>The acknowledged writes.</summary>
        public int Count { get; set; }

        public string? Failure { get; set; }
    }
}
