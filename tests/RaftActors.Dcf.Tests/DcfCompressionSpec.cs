using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>What is stored and sent is compressed in DCF's two ways.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfCompressionSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Nodes_that_compress_differently_understand_each_other()
    {
        TestNode[] nodes = _cluster.CreateAll();
        await nodes[0].Dcf.SetParamAsync("COMPRESS_ALGORITHM", "1");
        await nodes[1].Dcf.SetParamAsync("COMPRESS_ALGORITHM", "2");
        await DcfCluster.StartAsync(nodes, _cluster.ThreeNodes);

        string text = string.Concat(Enumerable.Repeat("a page of a database, mostly empty. ", 10_000));
        foreach (TestNode node in nodes)
        {
            DcfWriteResult written = await node.Dcf.UniversalWriteAsync(One, System.Text.Encoding.UTF8.GetBytes($"{node.Id}: {text}"));
            Assert.True(written.IsCommitted, written.Reason);
        }

        foreach (TestNode node in nodes)
        {
            await Poll.UntilAsync(
                () => node.Committed.Count + node.Written.Count == 3, what: $"node {node.Id} has everything");
            IEnumerable<string> given = node.Committed.Select(c => c.Text).Concat(node.Written.Select(w => w.Text));
            Assert.Equal([$"1: {text}", $"2: {text}", $"3: {text}"], given.Order(StringComparer.Ordinal));
        }
    }
}
