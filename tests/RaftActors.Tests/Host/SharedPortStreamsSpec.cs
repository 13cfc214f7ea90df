using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host;

/// <summary>Many streams share one port of each node: none receives, waits for or loses anything because of another.</summary>
[Trait("Tier", "Quick")]
public sealed class SharedPortStreamsSpec
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Ten_streams_with_a_hundred_messages_each_at_once_must_keep_to_themselves()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode[][] streams = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => cluster.AddStream()));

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
            TestNode[] passing = await cluster.AddStream();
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
        TestNode[] blocked = await cluster.AddStream();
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
    public void Leaders_that_were_all_put_on_one_node_must_spread_again()
    {
        using VirtualCluster cluster = new();
        RaftStream[][] streams =
            [.. Enumerable.Range(1, 12).Select(id => cluster.Nodes.Select(n => n.AddStream(new StreamId((uint)id))).ToArray())];
        NodeId crowded = cluster.Members[0].Id;
        foreach (RaftStream[] members in streams)
        {
            Assert.IsType<ProposalCommitted>(cluster.Wait(members[0].ProposeAsync("there is a leader"u8.ToArray())));
            RaftStream leader = members.Single(Leads);
            if (leader.NodeId != crowded)
            {
                Assert.IsType<LeadershipTransferred>(cluster.Wait(leader.TransferLeadershipAsync(crowded)));
            }
        }

        Assert.Equal([12, 0, 0], LeadersByNode());

        cluster.Advance(TimeSpan.FromMinutes(1));

        int[] leads = LeadersByNode();
        Assert.Equal(streams.Length, leads.Sum());
        Assert.All(leads, n => Assert.InRange(n, 1, 6));

        bool Leads(RaftStream member) => cluster.Wait(member.GetStatusAsync()).Role == Role.Leader;
        int[] LeadersByNode() => [.. Enumerable.Range(0, 3).Select(node => streams.Count(members => Leads(members[node])))];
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
}
