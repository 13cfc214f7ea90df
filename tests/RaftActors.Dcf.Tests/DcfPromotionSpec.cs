using System.Text.Json;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>What a database asks while a standby becomes the primary, and who is wanted as primary.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfPromotionSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_promoted_node_has_applied_everything_although_the_primary_is_dead()
    {
        TestNode[] nodes = _cluster.CreateAll();
        await DcfCluster.StartAsync(nodes, _cluster.ThreeNodes);
        DcfWriteResult written = await nodes[1].Dcf.UniversalWriteAsync(One, "kept"u8.ToArray());
        Assert.True(written.IsCommitted, written.Reason);
        Assert.True(await nodes[2].Dcf.GetConsensusCommitIndexAsync(One) >= written.Index);
        Assert.Contains(nodes[2].Committed, c => c.Text == "kept");

        await _cluster.StopAsync(1);
        TestNode? primary = null;
        await Poll.UntilAsync(
            () => (primary = nodes[1..].FirstOrDefault(n => n.Roles.Contains((One, Role.Leader)))) is not null,
            what: "another node is promoted");
        await Poll.UntilAsync(() => primary!.Dcf.CheckIfAllLogsAppliedAsync(One), what: "it has applied everything");
        Assert.Contains(primary!.Committed, c => c.Text == "kept");

        using JsonDocument info = JsonDocument.Parse(await primary.Dcf.QueryStreamInfoAsync(One));
        Assert.Equal(primary.Id, info.RootElement.GetProperty("leader_id").GetUInt32());
        Assert.Equal("127.0.0.1", info.RootElement.GetProperty("leader_ip").GetString());
        JsonElement[] all = [.. info.RootElement.GetProperty("nodes").EnumerateArray()];
        JsonElement leader = all.Single(n => n.GetProperty("role").GetString() == "LEADER");
        Assert.Equal(leader.GetProperty("port").GetInt32(), info.RootElement.GetProperty("leader_port").GetInt32());
        Assert.Equal([1u, 2u, 3u], all.Select(n => n.GetProperty("node_id").GetUInt32()));
    }

    [Fact]
    public async Task A_node_that_says_it_is_wanted_more_takes_over()
    {
        string cluster = _cluster.Describe("LEADER FOLLOWER");
        TestNode first = _cluster.Create(1);
        TestNode second = _cluster.Create(2);
        await first.Dcf.SetParamAsync("ELECTION_SWITCH_THRESHOLD", "1");
        await DcfCluster.StartAsync([first, second], cluster);
        Assert.True((await second.Dcf.UniversalWriteAsync(One, "x"u8.ToArray())).IsCommitted);
        await Poll.UntilAsync(() => first.Roles.Contains((One, Role.Leader)));

        await second.Dcf.SetParamAsync("AUTO_ELC_PRIORITY_EN", "0");
        DcfAdminResult refused = await second.Dcf.SetElectionPriorityAsync(One, 5);
        Assert.False(refused.Success);
        Assert.Contains("AUTO_ELC_PRIORITY_EN", refused.Reason, StringComparison.Ordinal);
        await second.Dcf.SetParamAsync("AUTO_ELC_PRIORITY_EN", "1");
        DcfAdminResult set = await second.Dcf.SetElectionPriorityAsync(One, 5);
        Assert.True(set.Success, set.Reason);
        await Poll.UntilAsync(() => second.Roles.Contains((One, Role.Leader)), what: "node 2 is promoted");
        await Poll.UntilAsync(() => first.Roles.Contains((One, Role.Follower)));
    }

    [Fact]
    public async Task Nobody_leads_by_itself_where_every_leader_has_to_be_named()
    {
        TestNode node = _cluster.CreateOnlyVoter();
        await node.Dcf.SetParamAsync("RUN_MODE", "2");
        await node.Dcf.StartAsync(1, _cluster.OneNode);
        Assert.Equal("2", await node.Dcf.GetParamAsync("RUN_MODE"));
        Assert.Equal(NodeId.None, node.Dcf.GetStream(One).Definition.FirstLeader);
        Assert.True(node.Dcf.System.Settings.Config.GetBoolean("raft-actors.stream-defaults.manual-election"));
        await node.Dcf.TimeoutNotifyAsync(One);
        await Poll.UntilAsync(() => node.Roles.Contains((One, Role.Leader)), what: "node 1 leads once it is told");
    }
}
