using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>
/// Nodes come back at other addresses, over real connections, after the log has named the old ones. The configuration that a start is given
/// says where they are now; who does not start again finds them.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class DcfMovedNodesSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new();
    private readonly Dictionary<uint, TestNode> _nodes = [];

    public async Task InitializeAsync()
    {
        await StartAsync(1, 2, 3);
        await Poll.UntilAsync(async () => (await WriteAsync(1, "before")).IsCommitted, what: "a write is committed");
        RaftStream stream = _nodes[1].Dcf.GetStream(One);
        Assert.IsType<MembershipCommitted>(await stream.ChangeQuorumAsync(new QuorumRule { Commit = 3 }));
        Assert.IsType<MembershipCommitted>(await stream.ChangeQuorumAsync(QuorumRule.Majority));
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(3u)]
    [InlineData(1u, 2u)]
    [InlineData(1u, 2u, 3u)]
    public async Task Nodes_that_come_back_elsewhere_must_serve_with_the_others(params uint[] moved)
    {
        int[] numbers = [.. moved.Select(id => (int)id)];
        await _cluster.StopAsync(numbers);
        Array.ForEach(numbers, _cluster.Move);

        await StartAsync(moved);
        Assert.All(moved, id => Assert.Equal(_cluster.Founders.Select(_cluster.Port), _nodes[id].Dcf.Cluster!.Nodes.Select(n => n.Port)));
        if (moved.Contains(1u))
        {
            // The leader was among them.
            await _nodes[1].ElectAsync(One);
        }

        DcfWriteResult written = default!;
        await Poll.UntilAsync(async () => (written = await WriteAsync(moved[0], "after")).IsCommitted, what: "a write is committed");
        foreach (TestNode node in _nodes.Values)
        {
            await Poll.UntilAsync(
                async () => (await node.Dcf.GetStream(One).GetStatusAsync()).AppliedIndex >= written.Index, what: $"node {node.Id} has it");
        }
    }

    private Task<DcfWriteResult> WriteAsync(uint through, string text) =>
        _nodes[through].Dcf.UniversalWriteAsync(One, System.Text.Encoding.UTF8.GetBytes(text));

    private Task StartAsync(params uint[] nodes) =>
        DcfCluster.StartAsync([.. nodes.Select(id => _nodes[id] = _cluster.Create(id))], _cluster.ThreeNodes);
}
