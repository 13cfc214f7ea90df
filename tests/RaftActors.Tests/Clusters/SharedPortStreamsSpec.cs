using RaftActors.Tests.Support;

namespace RaftActors.Tests.Clusters;

/// <summary>Many streams behind one port of each node, over real loopback remoting: none gets, waits for or loses anything because of another.</summary>
public sealed class SharedPortStreamsSpec
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Ten_streams_with_a_hundred_messages_each_at_once_must_keep_to_themselves()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode[][] streams = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => StartStreamAsync(cluster)));

        await Task.WhenAll(streams.SelectMany((nodes, s) =>
            Enumerable.Range(0, 100).Select(i => nodes[i % nodes.Length].Write($"{s}: {i}"))));

        for (int s = 0; s < streams.Length; s++)
        {
            HashSet<string> own = [.. Enumerable.Range(0, 100).Select(i => $"{s}: {i}")];
            foreach (TestNode node in streams[s])
            {
                await node.Stream.ReadBarrierAsync();
                Assert.Equal(100, node.Machine.Applied.Count);
                Assert.Equal(own, node.Machine.Applied.ToHashSet());
            }
        }
    }

    [Fact]
    public async Task Streams_that_come_and_go_must_not_disturb_one_that_carries_load()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode leader = await cluster.Leader();
        using CancellationTokenSource stop = new();
        Task<int> load = WriteUntilAsync(leader, stop.Token);

        for (int round = 0; round < 5; round++)
        {
            TestNode[] passing = await StartStreamAsync(cluster);
            await passing[round % 3].Write("here");
            await Task.WhenAll(passing.Select(n => RaftStreams.Get(n.System).StopStreamAsync(n.Stream.Id)));
        }

        await stop.CancelAsync();
        int written = await load.WaitAsync(Patience);
        Assert.True(written > 0);
        await cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(Enumerable.Range(0, written).Select(i => $"{i}"), n.Machine.Applied));
    }

    [Fact]
    public async Task State_machine_that_blocks_must_hold_up_its_own_stream_only()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode[] blocked = await StartStreamAsync(cluster);
        await blocked[0].Write("first");
        Array.ForEach(blocked, n => n.Machine.Gate.Reset());
        Task<ProposalCommitted> waits = blocked[0].Write("second");

        TestNode leader = await cluster.Leader();
        await Task.WhenAll(Enumerable.Range(0, 200).Select(i => leader.Write($"{i}"))).WaitAsync(Patience);

        Assert.False(waits.IsCompleted);
        Array.ForEach(blocked, n => n.Machine.Gate.Set());
        await waits.WaitAsync(Patience);
    }

    [Fact]
    public async Task Leaders_that_were_all_put_on_one_node_must_spread_again()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode[][] streams = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => StartStreamAsync(cluster)));
        NodeId crowded = cluster.Members[0].Id;
        foreach (TestNode[] nodes in streams)
        {
            await nodes[0].Write("there is a leader");
            StreamStatus status = await nodes[0].Stream.GetStatusAsync();
            if (status.Leader != crowded)
            {
                Assert.IsType<LeadershipTransferred>(await nodes.Single(n => n.Stream.NodeId == status.Leader).Stream.TransferLeadershipAsync(crowded));
            }
        }

        using CancellationTokenSource late = new(Patience);
        int[] leads;
        do
        {
            // A stream that is being handed over counts for nobody.
            await Task.Delay(500);
            leads = await Task.WhenAll(cluster.Members.Select(m => LedByAsync(streams, m.Id)));
        }
        while ((leads.Sum() != streams.Length || leads.Any(n => n is < 1 or > 6)) && !late.IsCancellationRequested);

        Assert.Equal(streams.Length, leads.Sum());
        Assert.All(leads, n => Assert.InRange(n, 1, 6));
    }

    private static async Task<int> LedByAsync(TestNode[][] streams, NodeId node)
    {
        StreamStatus[] all = await Task.WhenAll(streams.Select(nodes => nodes.Single(n => n.Stream.NodeId == node).Stream.GetStatusAsync()));
        return all.Count(status => status.Role == Role.Leader);
    }

    private static async Task<int> WriteUntilAsync(TestNode node, CancellationToken stop)
    {
        int written = 0;
        while (!stop.IsCancellationRequested)
        {
            await node.Write($"{written}");
            written++;
        }

        return written;
    }

    private static Task<TestNode[]> StartStreamAsync(TestCluster cluster)
    {
        StreamId stream = TestConfig.NewStream();
        return Task.WhenAll(cluster.Nodes.Select(n => TestNode.StartAsync(n.System, stream, n.Stream.NodeId, cluster.Members)));
    }
}
