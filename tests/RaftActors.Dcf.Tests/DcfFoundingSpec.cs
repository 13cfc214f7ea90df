using System.Collections.Concurrent;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>An edited cluster configuration neither founds a stream again nor changes its members.</summary>
public sealed class DcfFoundingSpec
{
    private static readonly StreamId One = new(1);

    [Fact]
    public async Task Longer_list_must_be_reported_and_its_new_node_must_wait_to_be_added()
    {
        await using DcfCluster cluster = new();
        TestNode founder = cluster.Create(1);
        await founder.Dcf.StartAsync(1, cluster.OneNode);
        await WriteAsync(founder);
        await cluster.StopAsync(1);

        string both = cluster.Describe("LEADER FOLLOWER");
        ConcurrentQueue<string> lines = new();
        TestNode first = cluster.Create(1);
        TestNode second = cluster.Create(2);
        first.Dcf.RegisterLogOutput((_, _, message, _) => lines.Enqueue(message));
        second.Dcf.RegisterLogOutput((_, _, message, _) => lines.Enqueue(message));
        await first.Dcf.StartAsync(1, both);
        await second.Dcf.StartAsync(2, both);
        foreach (string text in (string[])["(stream 1: voters 1,2), but the first start stored (stream 1: voters 1)", "waits to be added"])
        {
            await Poll.UntilAsync(() => lines.Any(line => line.Contains(text, StringComparison.Ordinal)), what: text);
        }

        await WriteAsync(first);
        Assert.Equal("voters 1", (await first.Dcf.GetStream(One).GetStatusAsync()).Membership.ToString());
    }

    private static Task WriteAsync(TestNode node) =>
        Poll.UntilAsync(async () => (await node.Dcf.UniversalWriteAsync(One, new byte[1])).IsCommitted, what: "a write is committed");
}
