using System.Text;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>Groups, queries and the minority work mode, on real nodes.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfMinoritySpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new(inFiles: false);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_node_that_is_left_goes_on_and_those_that_were_away_are_refused()
    {
        (TestNode[] nodes, string json) = await StartAsync();
        TestNode survivor = nodes[0];
        TestNode leader = await DcfCluster.LeaderAsync(nodes, One);
        Assert.True((await leader.Dcf.WriteAsync(One, "kept"u8.ToArray())).IsCommitted);
        await Poll.UntilAsync(() => survivor.Committed.Count + survivor.Written.Count == 1);
        await Poll.UntilAsync(() => survivor.Dcf.CheckIfAllLogsAppliedAsync(One), what: "all have applied");
        DcfAdminResult early = await survivor.Dcf.SetWorkModeAsync(One, DcfWorkMode.Minority, 1);
        Assert.False(early.Success);
        Assert.Contains("nothing has to be forced", early.Reason, StringComparison.Ordinal);

        await _cluster.StopAsync(2);
        await _cluster.StopAsync(3);
        await Poll.UntilAsync(
            async () =>
            {
                // Whether it leads or follows by now, it need not wait for an election timeout to find that it is alone.
                await survivor.Dcf.DemoteFollowerAsync(One);
                await survivor.Dcf.TimeoutNotifyAsync(One);
                return (await survivor.Dcf.QueryLeaderInfoAsync(One)).Node.IsNone;
            },
            what: "nobody leads");
        DcfAdminResult tooFew = await survivor.Dcf.SetWorkModeAsync(One, DcfWorkMode.Minority, 2);
        Assert.Contains("vote_num is 2", tooFew.Reason, StringComparison.Ordinal);
        DcfAdminResult forced = await survivor.Dcf.SetWorkModeAsync(One, DcfWorkMode.Minority, 1);
        Assert.True(forced.Success, forced.Reason);
        await Poll.UntilAsync(
            async () => (await survivor.Dcf.GetStream(One).GetStatusAsync()) is { Role: Role.Leader, IsReady: true },
            what: "the survivor leads");
        Assert.True((await survivor.Dcf.WriteAsync(One, "alone"u8.ToArray())).IsCommitted);

        TestNode back = _cluster.Create(2);
        await back.Dcf.StartAsync(2, json);
        await Poll.UntilAsync(
            async () => (await back.Dcf.GetStream(One).GetStatusAsync()) is { Health: StreamHealth.Failed, FailureReason: { } why }
                && why.Contains("fenced", StringComparison.Ordinal),
            what: "node 2 is fenced");
    }

    [Fact]
    public async Task Groups_and_priorities_come_from_the_JSON_and_are_changed_by_JSON()
    {
        (TestNode[] nodes, _) = await StartAsync();
        TestNode leader = await DcfCluster.LeaderAsync(nodes, One);
        TestNode follower = nodes.First(n => n != leader);
        await Poll.UntilAsync(() => follower.Dcf.NodeIsHealthyAsync(One), what: "the follower is healthy");
        StreamMembership membership = (await follower.Dcf.GetStream(One).GetStatusAsync()).Membership;
        Assert.Equal([1, 2, 2], membership.Members.Select(m => m.Group));

        DcfAdminResult set = await follower.Dcf.SetMajorityGroupsAsync(One, [1, 2], TimeSpan.FromSeconds(60));
        Assert.True(set.Success, set.Reason);
        DcfAdminResult impossible = await follower.Dcf.SetMajorityGroupsAsync(One, [7], TimeSpan.FromSeconds(60));
        Assert.Contains("7", impossible.Reason, StringComparison.Ordinal);
        DcfAdminResult changed = await follower.Dcf.ChangeMemberAsync("""[{"stream_id":1,"node_id":3,"group":4,"priority":0}]""", TimeSpan.FromSeconds(60));
        Assert.True(changed.Success, changed.Reason);
        await Poll.UntilAsync(
            async () => (await follower.Dcf.GetStream(One).GetStatusAsync()).Membership is var m && m.Find(new NodeId(3))!.Group == 4
                && m.Quorum.RequiredGroups.SequenceEqual([1, 2]),
            what: "the change is here");
        await Assert.ThrowsAsync<DcfConfigurationException>(() => follower.Dcf.ChangeMemberAsync("""{"stream_id":1,"node_id":3,"color":4}"""));

        DcfWriteResult write = await follower.Dcf.UniversalWriteAsync(One, "x"u8.ToArray());
        Assert.True(write.IsCommitted);
        await Poll.UntilAsync(
            async () => await follower.Dcf.GetDataCommitIndexAsync(One) >= write.Index,
            what: "the follower knows it too");
        Assert.True(await follower.Dcf.GetConnStatusAsync(One, 1) && !await follower.Dcf.GetConnStatusAsync(One, 9));
        await Poll.UntilAsync(() => follower.Dcf.CheckIfAllLogsAppliedAsync(One), what: "all have applied");
        LogIndex committed = await follower.Dcf.GetDataCommitIndexAsync(One);
        await Poll.UntilAsync(() => follower.Dcf.GetClusterMinAppliedIndexAsync(One), least => least >= committed);
        Assert.True((await follower.Dcf.GetLeaderLastIndexAsync(One))!.Value.Last >= (await follower.Dcf.GetLastIndexAsync(One)).OnDisk);
        Assert.StartsWith("[{\"stream_id\":1", await follower.Dcf.QueryClusterInfoAsync(), StringComparison.Ordinal);
        Assert.Equal(Role.Follower, (await follower.Dcf.GetCurrentTermAndRoleAsync(One)).Role);
        Assert.Equal("x", Encoding.UTF8.GetString(Assert.IsType<CommittedEntryFound>(await follower.Dcf.ReadAsync(One, committed)).Data.Span));
    }

    private async Task<(TestNode[] Nodes, string Json)> StartAsync()
    {
        string json = "[" + string.Join(",", Enumerable.Range(1, 3).Select(i =>
            $$"""{"stream_id":1,"node_id":{{i}},"ip":"127.0.0.1","port":{{_cluster.Port(i)}},"role":"FOLLOWER","group":{{(i == 1 ? 1 : 2)}},"priority":0}""")) + "]";
        Assert.Equal([1, 2, 2], DcfClusterConfig.Parse(DcfClusterConfig.Parse(json).ToJson()).Nodes.Select(n => n.Group));
        TestNode[] nodes = _cluster.CreateAll();
        await DcfCluster.StartAsync(nodes, json);
        await nodes[1].ElectAsync(One);
        return (nodes, json);
    }
}
