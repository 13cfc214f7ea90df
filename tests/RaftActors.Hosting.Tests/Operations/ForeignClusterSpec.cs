using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>The address of node 3 has passed to another cluster, whose node has the same id and the same name of its system.</summary>
[Collection(VirtualTime.Name)]
public sealed class ForeignClusterSpec
{
    private const string Ours = "counter";

    [Theory]
    [InlineData(Ours)]
    [InlineData("other")]
    public async Task Purge_must_leave_its_log_alone(string theirs)
    {
        await using VirtualHosts cluster = await StartAsync();
        RaftStream stranger = await TakeOverAsync(cluster, theirs);

        string said = await RunAsync(cluster, 1, "purge", "--node", cluster.Address(1), "--confirm", "purge deleted data");

        Assert.Contains("a node of another cluster", said, StringComparison.Ordinal);
        Assert.Equal(0, (await stranger.GetStatusAsync()).SnapshotIndex.Value);
    }

    [Fact]
    public async Task Purge_must_reach_a_node_of_its_own_cluster_that_shares_no_stream()
    {
        await using VirtualHosts cluster = new(2) { Timeouts = InProcessCluster.ProductDefaults };
        await StartAloneAsync(cluster, 1, Ours, [1, 2]);
        RaftStream other = await StartAloneAsync(cluster, 2, "other", [1, 2]);

        await RunAsync(cluster, 0, "purge", "--node", cluster.Address(1), "--confirm", "purge deleted data");

        Assert.True((await other.GetStatusAsync()).SnapshotIndex.Value > 0);
    }

    [Theory]
    [InlineData(Ours)]
    [InlineData("other")]
    public async Task Recovery_of_nodes_must_count_it_as_gone(string theirs)
    {
        await using VirtualHosts cluster = await StartAsync();
        await cluster.StopAsync(2);
        await TakeOverAsync(cluster, theirs);
        await Task.Delay(TimeSpan.FromSeconds(10));

        await RunAsync(
            cluster, 0, "nodes", "recover", "--id", "2", "--id", "3", "--node", cluster.Address(1), "--confirm", "lose data in 1 stream");

        Assert.Equal(6, await AddAsync(cluster, 1, Ours, 1));
        Assert.Equal(101, await AddAsync(cluster, 3, theirs, 1));
    }

    [Fact]
    public async Task Commands_must_refuse_a_list_with_nodes_of_both_clusters()
    {
        await using VirtualHosts cluster = await StartAsync();
        await TakeOverAsync(cluster, Ours);
        (string own, string foreign) = (cluster.Address(1), cluster.Address(3));
        string[][] commands =
        [
            ["recover", "--survivor", $"1={own}", $"3={foreign}", "--confirm", $"lose data in stream {Ours}"],
            ["persistence", "ids", "--nodes", $"{own},{foreign}"],
        ];

        foreach (string[] command in commands)
        {
            string said = await RunAsync(cluster, 1, [.. command, "--stream", Ours]);
            Assert.Contains($"{foreign} belongs to another cluster than {own}", said, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Request_for_the_leader_must_not_be_relayed_to_it()
    {
        await using VirtualHosts cluster = await StartAsync(
            "raft-actors.stream-defaults { election-timeout-min = 10m, election-timeout-max = 20m, session-timeout = 1h }");
        RaftStream follower = cluster.System(1).GetRaftStream(Ours);

        // The followers must not see a refused dial, which would make them campaign at once.
        Array.ForEach([1, 2], node => cluster.MachineOf(node).IsFrozen = true);
        cluster.MachineOf(3).Kill();
        RaftStream stranger = await TakeOverAsync(cluster, Ours);
        Array.ForEach([1, 2], node => cluster.MachineOf(node).IsFrozen = false);

        string said = await RunAsync(cluster, 1, "members", "remove", "--id", "2", "--node", cluster.Address(1), "--stream", Ours);
        Exception refused = await Assert.ThrowsAsync<NodeUnreachableException>(
            () => new RaftAdmin(cluster.System(1)).OperatorOf(follower).TransferLeadershipAsync(stranger.NodeId));

        Assert.All([said, refused.Message], text => Assert.Contains("belongs to another cluster", text, StringComparison.Ordinal));
    }

    /// <summary>Three nodes with a total of 5, of which node 3 leads.</summary>
    private static async Task<VirtualHosts> StartAsync(string timeouts = InProcessCluster.ProductDefaults)
    {
        VirtualHosts cluster = new(3, streams: akka => akka.WithRaftStream<Counter>(Ours)) { Timeouts = timeouts };
        await cluster.StartAllAsync();
        await Task.Delay(TimeSpan.FromSeconds(1));
        await cluster.System(3).GetRaftStream(Ours).TriggerElectionAsync();
        await AddAsync(cluster, 1, Ours, 5);
        await RunAsync(cluster, 0, "transfer", "--to", "3", "--node", cluster.Address(1), "--stream", Ours);
        await AddAsync(cluster, 1, Ours, 0);
        return cluster;
    }

    private static async Task<RaftStream> TakeOverAsync(VirtualHosts cluster, string stream)
    {
        await cluster.StopAsync(3);
        cluster.LoseDisk(3);
        return await StartAloneAsync(cluster, 3, stream, [3]);
    }

    /// <summary>The only member of a new stream, with a total of 100.</summary>
    private static async Task<RaftStream> StartAloneAsync(VirtualHosts cluster, int node, string stream, int[] listed)
    {
        await cluster.StartHostAsync(node, null, (akka, _) => akka
            .WithRaft(raft => (raft.NodeId, raft.Nodes, raft.DataPath) =
                ((uint)node, listed.ToDictionary(n => $"{n}", cluster.Address), cluster.DataOf(cluster.NewOutsider())))
            .WithRaftStream<Counter>(stream, options => options.Members = [cluster.Voter(node)]));
        await AddAsync(cluster, node, stream, 100);
        return cluster.System(node).GetRaftStream(stream);
    }

    private static async Task<long> AddAsync(VirtualHosts cluster, int node, string stream, long amount) =>
        await cluster.System(node).GetRaftStream<Add, long>(stream).ProposeAsync(new Add(amount));

    private static async Task<string> RunAsync(VirtualHosts cluster, int expected, params string[] command)
    {
        (int code, string output) = await cluster.RunToolAsync(command);
        Assert.True(code == expected, $"Exit code {code}: {output}");
        return output;
    }
}
