using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Hosting.Tests.Monitoring;

/// <summary>What the page is sent about clusters of many streams.</summary>
[Trait("Tier", "Quick")]
public sealed class DashboardFeedSpec
{
    [Fact]
    public async Task Node_that_is_down_must_be_one_problem_and_the_message_must_not_grow_with_the_streams()
    {
        JsonNode hundred = await ReadAsync(Cluster(100, down: 3)), state = await ReadAsync(Cluster(5_000, down: 3));

        Assert.InRange(state.ToJsonString().Length, 0, hundred.ToJsonString().Length + 100);
        Assert.Equal((5_000, 5_000, 0), ((int)state["total"]!, (int)state["degraded"]!, (int)state["unavailable"]!));
        Assert.Equal([(true, 5_000), (true, 0), (false, 0)], state["nodes"]!.AsArray().Select(n => ((bool)n!["up"]!, (int)n["leads"]!)));
        JsonNode problem = Assert.Single(state["problems"]!.AsArray())!;
        Assert.Equal(("Unreachable", 3, 5_000), ((string?)problem["trouble"], (int)problem["node"]!, (int)problem["streams"]!));
    }

    [Theory]
    [InlineData("", 1000, "t/700")]
    [InlineData("?sort=name&page=2", 1000, "t/26")]
    [InlineData("?sort=-commit", 1000, "t/1000")]
    [InlineData("?filter=T/99", 11, "t/99")]
    [InlineData("?show=Degraded", 1, "t/700")]
    [InlineData("?show=Failed@2&node=2", 1, "t/700")]
    [InlineData("?node=4", 0, null)]
    [InlineData("?sort=name&page=4000000000", 1000, "t/976")]
    [InlineData("?sort=--&page=-1&node=x&stream=none", 1000, "t/1")]
    public async Task Table_must_be_filtered_sorted_and_paged(string query, int found, string? first)
    {
        JsonNode state = await ReadAsync(Cluster(1000, failed: 700), query);

        Assert.Equal((found, first), ((int)state["found"]!, (string?)state["streams"]!.AsArray().FirstOrDefault()?["name"]));
        Assert.Equal(Math.Min(found, TableQuery.PageSize), state["streams"]!.AsArray().Count);
        Assert.Null(state["details"]);
    }

    [Fact]
    public async Task Details_must_have_what_each_member_says_also_of_a_stream_on_another_page()
    {
        JsonNode details = (await ReadAsync(Cluster(1000, failed: 700), "?sort=name&stream=700"))["details"]!;

        Assert.Equal([null, "the disk is full", null], details["peers"]!.AsArray().Select(p => (string?)p!["reason"]));
    }

    [Fact]
    public async Task Stream_must_be_unavailable_without_a_quorum_and_a_node_outside_it_must_get_a_row()
    {
        MemberReport lone = Report(1, 1) with { Role = "follower", Leader = 0, Health = "noleader" };
        MemberReport removed = Report(1, 4) with { Term = 0, Health = "removed" };

        JsonNode state = await ReadAsync(
            new([new(1, new("a", [lone])), new(2, Silent("b")), new(3, Silent("c")), new(4, new("d", [removed]))]));

        Assert.Equal(["t/1", "t/1 on node 4"], state["streams"]!.AsArray().Select(s => (string?)s!["name"]));
        Assert.Equal("Unavailable", (string?)state["streams"]![0]!["condition"]);
        Assert.Equal("NoQuorum", (string?)state["problems"]![0]!["trouble"]);
    }

    [Fact]
    public async Task Feed_must_ask_for_nothing_while_no_page_is_open_and_give_the_next_nothing_old()
    {
        DashboardFeed feed = new();
        feed.Show(Cluster(1));
        Task opened = feed.WhenOpen();
        Assert.False(opened.IsCompleted);

        await using (IAsyncEnumerator<string> page = feed.ReadAsync(new TableQuery(), default).GetAsyncEnumerator())
        {
            ValueTask<bool> first = page.MoveNextAsync();
            await opened;
            feed.Show(Cluster(2));
            Assert.True(await first);
            Assert.Equal(2, (int)JsonNode.Parse(page.Current)!["total"]!);
        }

        Assert.False(feed.WhenOpen().IsCompleted);
    }

    private static async Task<JsonNode> ReadAsync(ClusterView view, string query = "")
    {
        DashboardFeed feed = new();
        feed.Show(view);
        HttpRequest request = new DefaultHttpContext { Request = { QueryString = new QueryString(query) } }.Request;
        return JsonNode.Parse(await feed.ReadAsync(TableQuery.Of(request.Query), default).FirstAsync())!;
    }

    private static ClusterView Cluster(int streams, uint down = 0, int failed = 0)
    {
        return new ClusterView([.. new uint[] { 1, 2, 3 }.Select(node => new DashboardNode(node, AnswerOf(node)))]);

        NodeAnswer AnswerOf(uint node) => node == down
            ? Silent($"host{node}:4251")
            : new($"host{node}:4251", [.. Enumerable.Range(1, streams).Select(id => ReportOf(id, node))]);

        MemberReport ReportOf(int id, uint node) =>
            id == failed && node == 2 ? Report(id, node) with { Health = "failed", HealthReason = "the disk is full" } : Report(id, node);
    }

    private static NodeAnswer Silent(string address) => new(address, []) { Silence = default(Silence) };

    private static MemberReport Report(int stream, uint node) => new()
    {
        StreamId = (uint)stream,
        Stream = $"t/{stream}",
        NodeId = node,
        Role = node == 1 ? "leader" : "follower",
        Term = 1,
        Leader = 1,
        Health = "healthy",
        Commit = stream,
        Membership = new MembersReport([1, 2, 3], [], [], []),
    };
}
